package dbidentity

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/process/names"
)

const (
	// presenceTimeout is how long a killed service remains a member.
	presenceTimeout = 10 * time.Second
	// leaveTimeout keeps a pending rebalance from delaying shutdown. The membership expires
	// instead.
	leaveTimeout = 500 * time.Millisecond
)

// presence is a process's membership in the presence group.
type presence struct {
	cfg    Config
	denied func(error) // called with an authorization failure

	instance string
	client   *kgo.Client
	cancel   context.CancelFunc
}

// join announces that this process uses the server. The client ID is "INSTANCE_HOST-PID".
func (p *presence) join(server Server) error {
	if p.instance == server.instance() {
		return nil
	}
	p.leave()
	host, _ := os.Hostname() // only shown in messages
	ctx, cancel := context.WithCancel(context.Background())
	client, err := p.cfg.Kafka.NewClient(
		kgo.WithContext(ctx), kgo.WithHooks(p),
		kgo.ClientID(fmt.Sprintf("%s_%s-%d", server.instance(), host, os.Getpid())),
		kgo.ConsumerGroup(p.cfg.Namespace.PresenceGroup()), kgo.ConsumeTopics(p.cfg.Namespace.IdentityTopic()), kgo.DisableAutoCommit(),
		kgo.SessionTimeout(presenceTimeout), kgo.RebalanceTimeout(presenceTimeout),
	)
	if err != nil {
		cancel()
		return fmt.Errorf("create Kafka client: %w", err)
	}
	client.PauseFetchTopics(p.cfg.Namespace.IdentityTopic())
	p.instance = server.instance()
	p.client = client
	p.cancel = cancel
	return nil
}

func (p *presence) leave() {
	if p.client == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), leaveTimeout)
	defer cancel()
	_ = p.client.LeaveGroupContext(ctx)
	p.cancel()
	p.client.Close()
	p.instance = ""
	p.client = nil
}

// OnGroupManageError implements kgo.HookGroupManageError. A missing ACL is fatal because it would
// hide this service from a recovery. The client retries all other errors.
func (p *presence) OnGroupManageError(err error) {
	if !errors.Is(err, kerr.GroupAuthorizationFailed) {
		return
	}
	p.denied(fmt.Errorf("join consumer group %s: %w", p.cfg.Namespace.PresenceGroup(), err))
}

// servicesOnOtherDatabases returns the running services that use a database other than server's.
func (k *kafka) servicesOnOtherDatabases(ctx context.Context, ns names.Namespace, server Server) ([]string, error) {
	name := ns.PresenceGroup()
	groups, err := kadm.NewClient(k.client).DescribeGroups(ctx, name)
	group := groups[name]
	err = errors.Join(err, group.Err)
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return nil, fmt.Errorf("describe consumer group %s: %w", name, err)
	}
	var services []string
	for _, m := range group.Members {
		if instance, process, _ := strings.Cut(m.ClientID, "_"); instance != server.instance() {
			services = append(services, process)
		}
	}
	return services, nil
}
