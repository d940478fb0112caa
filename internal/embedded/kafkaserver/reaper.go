package kafkaserver

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/loop"
)

// reaper evicts dead group members that kfake misses. kfake starts a member's session timer only
// when it sends the join response, so a client killed while waiting for it stays in the group and
// its partitions are never consumed. Real Kafka evicts such members.
//
// The reaper observes all members' requests and evicts those that have been silent for longer than
// their session timeout, plus the rebalance timeout if they are waiting for a join or sync
// response.
//
// kfake also evicts a live member whose session expires while it waits for a sync response after
// the leader has died. That member never gets a response, and the group may never stabilize. Real
// Kafka keeps such members, so the reaper sends heartbeats on their behalf.
type reaper struct {
	log     *slog.Logger
	cluster *kfake.Cluster
	client  *kgo.Client
	stop    context.CancelFunc
	done    chan struct{}

	mu        sync.Mutex
	deadlines map[groupMember]memberDeadline
}

type groupMember struct{ group, id string }

// memberDeadline holds the time of a member's last request and how long it may be silent after
// that.
type memberDeadline struct {
	at                 time.Time
	timeout            time.Duration
	session, rebalance time.Duration
	syncs              bool // its last request was a sync
}

const sweepInterval = time.Second

// startReaper starts a reaper that checks the cluster's groups every sweepInterval.
func startReaper(cluster *kfake.Cluster, addr string, log *slog.Logger) (*reaper, error) {
	client, err := process.Kafka{Brokers: []string{addr}}.NewClient(kgo.ClientID("kafkarun"))
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	r := &reaper{
		log: log, cluster: cluster, client: client, stop: stop,
		done: make(chan struct{}), deadlines: map[groupMember]memberDeadline{},
	}
	for _, key := range []kmsg.Key{kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat, kmsg.LeaveGroup} {
		observe(cluster, int16(key), func(req kmsg.Request) { r.recordRequest(req, time.Now()) })
	}
	go r.run(ctx)
	return r, nil
}

func (r *reaper) close() {
	r.stop()
	<-r.done
	r.client.Close()
}

// recordRequest records a member's request.
func (r *reaper) recordRequest(req kmsg.Request, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch req := req.(type) {
	case *kmsg.JoinGroupRequest:
		if req.MemberID == "" {
			return // no member ID yet; the broker times these out itself
		}
		p := memberDeadline{session: milliseconds(req.SessionTimeoutMillis), rebalance: milliseconds(req.RebalanceTimeoutMillis)}
		r.track(groupMember{req.Group, req.MemberID}, p, now, p.session+p.rebalance)
	case *kmsg.SyncGroupRequest:
		m := groupMember{req.Group, req.MemberID}
		if p, ok := r.deadlines[m]; ok {
			p.syncs = true
			r.track(m, p, now, p.session+p.rebalance)
		}
	case *kmsg.HeartbeatRequest:
		m := groupMember{req.Group, req.MemberID}
		if p, ok := r.deadlines[m]; ok && req.UnknownTags.Len() == 0 {
			p.syncs = false
			r.track(m, p, now, p.session)
		}
	case *kmsg.LeaveGroupRequest:
		delete(r.deadlines, groupMember{req.Group, req.MemberID})
		for _, m := range req.Members {
			delete(r.deadlines, groupMember{req.Group, m.MemberID})
		}
	}
}

func (r *reaper) track(m groupMember, p memberDeadline, now time.Time, timeout time.Duration) {
	p.at = now
	p.timeout = timeout
	r.deadlines[m] = p
}

func milliseconds(n int32) time.Duration { return time.Duration(n) * time.Millisecond }

func (r *reaper) run(ctx context.Context) {
	defer close(r.done)
	sweeps := loop.Loop{Name: "expire group members", Interval: sweepInterval, Timeout: time.Minute, WaitFirst: true, Logger: r.log}
	sweeps.Run(ctx, func(ctx context.Context) error {
		for _, m := range r.syncing() {
			r.keepAlive(ctx, m)
		}
		for _, m := range r.expired(time.Now()) {
			r.remove(ctx, m)
		}
		return nil
	})
}

// syncing returns the members whose last request was a sync.
func (r *reaper) syncing() (out []groupMember) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for m, p := range r.deadlines {
		if p.syncs {
			out = append(out, m)
		}
	}
	return out
}

// keepAlive sends a heartbeat on behalf of m if its group is still waiting for the leader's sync. A
// tagged field, which brokers ignore, identifies the heartbeat as the reaper's.
func (r *reaper) keepAlive(ctx context.Context, m groupMember) {
	group := r.cluster.GroupInfo(m.group)
	if group == nil || group.State != "CompletingRebalance" {
		return
	}
	req := kmsg.NewPtrHeartbeatRequest()
	req.Group = m.group
	req.MemberID = m.id
	req.Generation = group.Epoch
	req.UnknownTags.Set(0, nil)
	if _, err := req.RequestWith(ctx, r.client); err != nil && ctx.Err() == nil {
		r.log.Warn("kafkaserver: failed to send heartbeat for a waiting member", "group", m.group, "member", m.id, "error", err)
	}
}

// expired returns the members that have timed out. It allows a grace period so that the broker's
// own timers fire first.
func (r *reaper) expired(now time.Time) []groupMember {
	r.mu.Lock()
	defer r.mu.Unlock()
	var out []groupMember
	for m, p := range r.deadlines {
		if now.Sub(p.at) > p.timeout+sweepInterval {
			delete(r.deadlines, m)
			out = append(out, m)
		}
	}
	return out
}

// remove evicts m from its group. The member has usually left already, which is not an error.
func (r *reaper) remove(ctx context.Context, m groupMember) {
	req := kmsg.NewPtrLeaveGroupRequest()
	req.Group = m.group
	req.MemberID = m.id
	member := kmsg.NewLeaveGroupRequestMember()
	member.MemberID = m.id
	req.Members = append(req.Members, member)
	resp, err := req.RequestWith(ctx, r.client)
	switch {
	case ctx.Err() != nil:
	case err != nil:
		r.log.Warn("kafkaserver: failed to evict expired group member", "group", m.group, "member", m.id, "error", err)
	case resp.ErrorCode == 0 && (len(resp.Members) == 0 || resp.Members[0].ErrorCode == 0):
		r.log.Info("kafkaserver: evicted expired group member", "group", m.group, "member", m.id)
	}
}
