package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// The first retry comes soon, because a reply often arrives just before Ebb has recorded its command as sent.
const (
	firstRetryDelay = 20 * time.Millisecond
	maxRetryDelay   = 5 * time.Second
)

// directions maps the type of a command to Ebb's name for it.
var directions = map[string]string{"request": "do", "cancel": "undo"}

// deliverReplies delivers the service's replies to Ebb until ctx is canceled. It commits an offset only after
// Ebb has answered, so a crash can repeat a reply but cannot lose one.
func (p participant) deliverReplies(ctx context.Context) {
	for {
		fetches := p.kafka.PollRecords(ctx, 100)
		if ctx.Err() != nil || fetches.IsClientClosed() {
			return
		}
		fetches.EachError(func(topic string, _ int32, err error) {
			slog.WarnContext(ctx, "failed to read replies", "topic", topic, "error", err)
		})
		records := fetches.Records()
		for _, record := range records {
			if err := p.deliverOrSkip(ctx, record); err != nil {
				return
			}
		}
		if err := p.kafka.CommitRecords(ctx, records...); err != nil {
			slog.WarnContext(ctx, "failed to commit replies, so they may be delivered again", "error", err)
		}
	}
}

// deliverOrSkip retries until Ebb accepts the reply, or it proves unusable. It fails only if ctx is canceled.
func (p participant) deliverOrSkip(ctx context.Context, record *kgo.Record) error {
	log := slog.With("topic", record.Topic, "partition", record.Partition, "offset", record.Offset)
	for delay := firstRetryDelay; ; delay = min(2*delay, maxRetryDelay) {
		err := p.deliver(ctx, record.Value)
		switch {
		case err == nil:
			return nil
		case errors.Is(err, errUnusable):
			// If a step needed this reply, Ebb reports it as overdue after its pending_timeout.
			log.WarnContext(ctx, "skipped a reply", "error", err)
			return nil
		case delay == maxRetryDelay:
			log.WarnContext(ctx, "still failing to deliver a reply", "error", err)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(delay):
		}
	}
}

func (p participant) deliver(ctx context.Context, payload []byte) error {
	var reply struct {
		CommandID string `json:"commandId"`
		Type      string `json:"type"`
	}
	if err := json.Unmarshal(payload, &reply); err != nil {
		return fmt.Errorf("%w: %w", errUnusable, err)
	}
	return p.ebb.postResult(ctx, result{Destination: p.name, Direction: directions[reply.Type], Key: reply.CommandID, Payload: payload})
}
