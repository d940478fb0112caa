package kafkaserver

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/ebbline/ebb/internal/kafkaclient"
)

// reaper removes dead group members that the broker does not detect. kfake starts a member's session timer with its
// reply to a join: a client that is killed while it waits for that reply stays in the group, and its partitions are not
// read. Kafka itself removes such members.
//
// The reaper observes the requests of all members and removes those that have been silent for longer than their session
// timeout, plus the rebalance timeout if they wait for the reply to a join or sync.
//
// kfake also removes a living member whose session timeout passes while it waits for the reply to its sync, because the
// leader has died. That member never gets its reply, and the group may never be stable again. Kafka keeps such members. The
// reaper sends heartbeats for them.
type reaper struct {
	log     *slog.Logger
	every   time.Duration
	cluster *kfake.Cluster
	client  *kgo.Client
	stop    context.CancelFunc
	ended   chan struct{}

	mu    sync.Mutex
	heard map[groupMember]memberDeadline
}

type groupMember struct{ group, id string }

// memberDeadline holds the time of a member's last request and how long it may be silent after that.
type memberDeadline struct {
	at                 time.Time
	silence            time.Duration
	session, rebalance time.Duration
	syncs              bool // its last request was a sync
}

// startReaper starts a reaper for a cluster's groups, which checks them at the interval every.
func startReaper(cluster *kfake.Cluster, addr string, every time.Duration, log *slog.Logger) (*reaper, error) {
	client, err := kafkaclient.New([]string{addr}, nil, kgo.ClientID("kafkarun"))
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	r := &reaper{log: log, every: every, cluster: cluster, client: client, stop: stop, ended: make(chan struct{}), heard: map[groupMember]memberDeadline{}}
	for _, key := range []kmsg.Key{kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat, kmsg.LeaveGroup} {
		observe(cluster, int16(key), func(req kmsg.Request) { r.hear(req, time.Now()) })
	}
	go r.run(ctx)
	return r, nil
}

func (r *reaper) close() {
	r.stop()
	<-r.ended
	r.client.Close()
}

// hear records a request of a member.
func (r *reaper) hear(req kmsg.Request, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch req := req.(type) {
	case *kmsg.JoinGroupRequest:
		if req.MemberID == "" {
			return // it has no member id yet, and the broker has a timer for it
		}
		p := memberDeadline{session: milliseconds(req.SessionTimeoutMillis), rebalance: milliseconds(req.RebalanceTimeoutMillis)}
		r.note(groupMember{req.Group, req.MemberID}, p, now, p.session+p.rebalance)
	case *kmsg.SyncGroupRequest:
		m := groupMember{req.Group, req.MemberID}
		if p, ok := r.heard[m]; ok {
			p.syncs = true
			r.note(m, p, now, p.session+p.rebalance)
		}
	case *kmsg.HeartbeatRequest:
		m := groupMember{req.Group, req.MemberID}
		if p, ok := r.heard[m]; ok && req.UnknownTags.Len() == 0 {
			p.syncs = false
			r.note(m, p, now, p.session)
		}
	case *kmsg.LeaveGroupRequest:
		delete(r.heard, groupMember{req.Group, req.MemberID})
		for _, m := range req.Members {
			delete(r.heard, groupMember{req.Group, m.MemberID})
		}
	}
}

func (r *reaper) note(m groupMember, p memberDeadline, now time.Time, silence time.Duration) {
	p.at, p.silence = now, silence
	r.heard[m] = p
}

func milliseconds(n int32) time.Duration { return time.Duration(n) * time.Millisecond }

func (r *reaper) run(ctx context.Context) {
	defer close(r.ended)
	tick := time.NewTicker(r.every)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		for _, m := range r.syncing() {
			r.keep(ctx, m)
		}
		for _, m := range r.silent(time.Now()) {
			r.remove(ctx, m)
		}
	}
}

// syncing returns the members whose last request was a sync.
func (r *reaper) syncing() (out []groupMember) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for m, p := range r.heard {
		if p.syncs {
			out = append(out, m)
		}
	}
	return out
}

// keep sends a heartbeat for a member, if its group still waits for the leader's sync. A tag, which brokers ignore, marks it
// as the reaper's own.
func (r *reaper) keep(ctx context.Context, m groupMember) {
	group := r.cluster.GroupInfo(m.group)
	if group == nil || group.State != "CompletingRebalance" {
		return
	}
	req := kmsg.NewPtrHeartbeatRequest()
	req.Group, req.MemberID, req.Generation = m.group, m.id, group.Epoch
	req.UnknownTags.Set(0, nil)
	if _, err := req.RequestWith(ctx, r.client); err != nil && ctx.Err() == nil {
		r.log.Warn("kafkaserver: no heartbeat for a member that waits", "group", m.group, "member", m.id, "error", err)
	}
}

// silent returns the members that have been silent for too long, with some tolerance so that the broker's own timers
// come first.
func (r *reaper) silent(now time.Time) []groupMember {
	r.mu.Lock()
	defer r.mu.Unlock()
	var out []groupMember
	for m, p := range r.heard {
		if now.Sub(p.at) > p.silence+r.every {
			delete(r.heard, m)
			out = append(out, m)
		}
	}
	return out
}

// remove removes the member from its group. Most have left already, which is not an error.
func (r *reaper) remove(ctx context.Context, m groupMember) {
	req := kmsg.NewPtrLeaveGroupRequest()
	req.Group, req.MemberID = m.group, m.id
	member := kmsg.NewLeaveGroupRequestMember()
	member.MemberID = m.id
	req.Members = append(req.Members, member)
	resp, err := req.RequestWith(ctx, r.client)
	switch {
	case ctx.Err() != nil:
	case err != nil:
		r.log.Warn("kafkaserver: a silent member could not be taken out of its group", "group", m.group, "member", m.id, "error", err)
	case resp.ErrorCode == 0 && (len(resp.Members) == 0 || resp.Members[0].ErrorCode == 0):
		r.log.Info("kafkaserver: a silent member was taken out of its group", "group", m.group, "member", m.id)
	}
}
