// Command kafka-saga connects Ebb to a credit service and a payment service that speak only Kafka. It sends
// their commands, and delivers their replies to Ebb. README.md describes the messages.
//
// It reads these variables, besides those of every Go handler:
//
//   - KAFKA_BROKERS: the services' brokers, as host:port, separated by commas.
//   - CONSOLE_URL: the address of Ebb's console.
//   - CONSOLE_TOKEN: a token with the callback role, if the console requires sign-in.
package main

import (
	"context"
	"errors"
	"log"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/consumers"
)

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	brokers := os.Getenv("KAFKA_BROKERS")
	ebb := console{url: strings.TrimSuffix(os.Getenv("CONSOLE_URL"), "/"), token: os.Getenv("CONSOLE_TOKEN")}
	if brokers == "" || ebb.url == "" {
		return errors.New("KAFKA_BROKERS and CONSOLE_URL must be set")
	}
	var readers sync.WaitGroup
	defer readers.Wait()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	client := consumers.NewClient(consumers.Config{})
	for _, name := range []string{"credit", "payment"} {
		kafka, err := kgo.NewClient( //nolint:forbidigo // the participants have their own Kafka settings
			kgo.SeedBrokers(strings.Split(brokers, ",")...),
			kgo.DefaultProduceTopic(name+".commands"),
			kgo.ConsumeTopics(name+".replies"),
			kgo.ConsumerGroup("kafka-saga."+name),
			kgo.FetchIsolationLevel(kgo.ReadCommitted()), // a reply in an aborted transaction is not a result
			kgo.SessionTimeout(10*time.Second),           // how long replies wait after a crash
			kgo.DisableAutoCommit(),
		)
		if err != nil {
			return err
		}
		defer kafka.Close()
		p := participant{name: name, kafka: kafka, ebb: ebb}
		consumers.Add(client, name, p)
		readers.Go(func() { p.deliverReplies(ctx) })
	}
	return client.Run(ctx)
}
