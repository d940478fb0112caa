package kafkaserver

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestReaper_MemberTimeouts(t *testing.T) {
	t.Parallel()
	join := &kmsg.JoinGroupRequest{Group: "g", MemberID: "m", SessionTimeoutMillis: 10_000, RebalanceTimeoutMillis: 30_000}
	sync := &kmsg.SyncGroupRequest{Group: "g", MemberID: "m"}
	beat := &kmsg.HeartbeatRequest{Group: "g", MemberID: "m"}
	leave := &kmsg.LeaveGroupRequest{Group: "g", Members: []kmsg.LeaveGroupRequestMember{{MemberID: "m"}}}
	oldLeave := &kmsg.LeaveGroupRequest{Group: "g", MemberID: "m"}
	tests := []struct {
		name     string
		requests []kmsg.Request
		silence  time.Duration // 0 if not tracked
	}{
		{"awaiting join response", []kmsg.Request{join}, 40 * time.Second},
		{"awaiting sync response", []kmsg.Request{join, sync}, 40 * time.Second},
		{"stable member", []kmsg.Request{join, sync, beat}, 10 * time.Second},
		{"rejoining", []kmsg.Request{join, sync, beat, join}, 40 * time.Second},
		{"left", []kmsg.Request{join, sync, beat, leave}, 0},
		{"left with a legacy request", []kmsg.Request{join, oldLeave}, 0},
		{"no member ID yet", []kmsg.Request{&kmsg.JoinGroupRequest{Group: "g", SessionTimeoutMillis: 10_000}}, 0},
		{"join not observed", []kmsg.Request{beat, sync}, 0},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			r := &reaper{deadlines: map[groupMember]memberDeadline{}}
			now := time.Now()
			for _, req := range tt.requests {
				r.recordRequest(req, now)
			}
			if tt.silence == 0 {
				require.Empty(t, r.expired(now.Add(time.Hour)))
				return
			}
			require.Empty(t, r.expired(now.Add(tt.silence+time.Second)))
			require.Equal(t, []groupMember{{"g", "m"}}, r.expired(now.Add(tt.silence+time.Second+1)))
			require.Empty(t, r.expired(now.Add(time.Hour)), "evicted only once")
		})
	}
}
