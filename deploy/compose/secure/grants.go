package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/debezium/monitor"
	"github.com/ebbline/ebb/internal/kafkaclient"
	"github.com/ebbline/ebb/kafka/auth"
	"github.com/ebbline/ebb/saga/dbidentity"
	"github.com/ebbline/ebb/schemas"
)

// user is a user of Kafka with all that it may do. What is not here is refused.
type user struct {
	name string
	may  []right
}

// right is what may be done with topics and groups, of a name or of all that begin with it.
type right struct {
	topic, group string
	prefix       bool
	operations   []kmsg.ACLOperation
}

const (
	create   = kmsg.ACLOperationCreate
	read     = kmsg.ACLOperationRead
	write    = kmsg.ACLOperationWrite
	describe = kmsg.ACLOperationDescribe
	settings = kmsg.ACLOperationDescribeConfigs
	remove   = kmsg.ACLOperationDelete
)

func operations(list ...kmsg.ACLOperation) []kmsg.ACLOperation { return list }

// identity lets a role check that its database is the one that Kafka knows, and write that to Kafka at the first start.
var identity = right{topic: dbidentity.DefaultTopic, operations: operations(create, read, write, describe)}

// presence lets a service announce that it is running.
var presence = right{group: dbidentity.PresenceGroup, operations: operations(read)}

// users are those of the roles; the names are those of their folders.
var users = []user{
	{dirSetup, []right{ // ebb migrate; ebb recover reads events, publishes them again, and lets groups go on at other offsets
		{topic: schemas.TopicPrefix, prefix: true, operations: operations(create, read, write, describe, settings)},
		// The identity of the database, and how far its slot was streamed.
		{topic: "ebb.", prefix: true, operations: operations(create, read, write, describe)},
		{group: "ebb.", prefix: true, operations: operations(read, describe, remove)},
		{group: "ebb-traces", operations: operations(describe, remove)},
	}},
	{dirProducer, []right{ // reads how sagas end; ebb reconcile reads all
		{topic: schemas.TopicPrefix, prefix: true, operations: operations(read, describe)},
		identity, presence,
		{group: "ebb.producer", operations: operations(read)},
		{group: "ebb.", prefix: true, operations: operations(describe)}, // the database has to remember their offsets
	}},
	{dirPipeline, []right{ // consumers and compensator
		{topic: schemas.TopicPrefix, prefix: true, operations: operations(read, describe)},
		identity,
		{group: "ebb.", prefix: true, operations: operations(read, describe)},
	}},
	{dirConsole, []right{ // says how many records are unread; reads events for a replay
		{topic: schemas.TopicPrefix, prefix: true, operations: operations(read, describe)},
		identity, presence,
		{group: "ebb.", prefix: true, operations: operations(describe)},
	}},
	{dirMonitor, []right{ // its canary; ebb doctor; traces
		{topic: monitor.CanaryTopic, operations: operations(create)},
		{topic: dbidentity.DefaultTopic, operations: operations(read, describe)},
		{topic: schemas.TopicPrefix, prefix: true, operations: operations(read, describe, settings)},
		{group: "ebb.", prefix: true, operations: operations(describe)},
		{group: "ebb-traces", operations: operations(read)},
	}},
	{dirConnect, []right{ // the worker's own topics, the events, and the heartbeat
		{topic: "ebb-connect-", prefix: true, operations: operations(create, read, write, describe, settings)},
		{group: "ebb-connect", operations: operations(read, describe)},
		{topic: schemas.TopicPrefix, prefix: true, operations: operations(write, describe, settings)},
		{topic: "__debezium-heartbeat." + connector.DefaultPrefix, operations: operations(create, write, describe, settings)},
	}},
}

// grant makes the users and their ACLs, as the administrator whose certificate is in a folder.
func grant(ctx context.Context, brokers, dir string) error {
	opts, err := auth.Kafka{
		CAFile: filepath.Join(dir, "ca.pem"), CertFile: filepath.Join(dir, "admin.crt"), KeyFile: filepath.Join(dir, "admin.key"),
	}.Options()
	if err != nil {
		return err
	}
	client, err := kafkaclient.New([]string{brokers}, opts, kgo.RetryTimeout(time.Minute))
	if err != nil {
		return err
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	for _, u := range users {
		if err := u.apply(ctx, admin, dir); err != nil {
			return fmt.Errorf("user %s: %w", u.name, auth.ExplainKafka(err))
		}
		fmt.Println("user", u.name)
	}
	return nil
}

func (u user) apply(ctx context.Context, admin *kadm.Client, dir string) error {
	password, err := os.ReadFile(filepath.Join(dir, u.name))
	if err != nil {
		return err
	}
	changed, err := admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{
		{User: u.name, Mechanism: kadm.ScramSha512, Iterations: 8192, Password: string(password)},
	})
	if err == nil {
		err = changed.Error()
	}
	if err != nil {
		return err
	}
	for _, r := range u.may {
		made, err := admin.CreateACLs(ctx, r.acl(u.name))
		if err != nil {
			return err
		}
		for _, m := range made {
			if m.Err != nil {
				return m.Err
			}
		}
	}
	return nil
}

func (r right) acl(user string) *kadm.ACLBuilder {
	b := kadm.NewACLs().Allow("User:" + user).AllowHosts("*").Operations(r.operations...).ResourcePatternType(kadm.ACLPatternLiteral)
	if r.prefix {
		b.ResourcePatternType(kadm.ACLPatternPrefixed)
	}
	if r.topic != "" {
		return b.Topics(r.topic)
	}
	return b.Groups(r.group)
}
