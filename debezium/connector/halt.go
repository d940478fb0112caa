package connector

import (
	"context"

	"github.com/ebbline/ebb/sources"
)

// Halt prepares for a recovery. It stops the connector of a source, or the main connector if source
// is empty, and creates it without starting it if it is missing. An existing connector keeps its
// options. main and dsn are as for [ApplySource].
//
// With the main connector, Halt also creates the missing connectors of all sources, because Kafka
// Connect loses them together. A source whose connector cannot be created has a Note, so that it does
// not prevent the recovery of the others.
func Halt(ctx context.Context, client *Client, main Config, dsn string, set sources.Set, source string) ([]Applied, error) {
	var target Applied
	var err error
	if source == "" {
		target, err = ApplyMain(ctx, client, main, ApplyOptions{Stopped: true})
	} else {
		target, err = applyStopped(ctx, client, main, dsn, set.Get(source))
	}
	if err != nil {
		return nil, err
	}
	if target.Action != notNeeded {
		stopping, cancel := context.WithTimeout(ctx, TransitionTimeout)
		defer cancel()
		if err := StopAndWait(stopping, client, target.Name); err != nil {
			return nil, err
		}
		target.State = Stopped
	}
	results := []Applied{target}
	for _, v := range set.Active() {
		if source != "" || !v.HasStream() {
			continue
		}
		result, err := applyStopped(ctx, client, main, dsn, v)
		if err != nil {
			result = Applied{Name: main.NameOf(v.Aggregate), Source: v.Aggregate, Action: "failed", Note: err.Error()}
		}
		results = append(results, result)
	}
	return results, nil
}

// notNeeded is the Action of a source that only the relay can stream.
const notNeeded = "not needed"

func applyStopped(ctx context.Context, client *Client, main Config, dsn string, v *sources.Version) (Applied, error) {
	result, err := ApplySource(ctx, client, main, dsn, v, ApplyOptions{Stopped: true})
	if NeedsRelay(v.Spec) {
		result.Action = notNeeded
	}
	return result, err
}

// RestartOrResume restarts a connector and its task, or resumes it if it is halted. It reports
// whether the connector was resumed.
func RestartOrResume(ctx context.Context, client *Client, name string) (resumed bool, err error) {
	status, err := client.Status(ctx, name)
	if err != nil {
		return false, err
	}
	if !status.Halted() {
		return false, client.Restart(ctx, name, false)
	}
	if err := client.Resume(ctx, name); err != nil {
		return false, err
	}
	if status.Failure() != "" {
		return true, client.Restart(ctx, name, false)
	}
	return true, nil
}
