package doctor

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/schemas"
)

// openRegistry fetches the schema IDs. Missing schemas are left for the schemas check to report.
func (d *Doctor) openRegistry(ctx context.Context) (err error) {
	if len(d.cfg.Registry.URLs) == 0 {
		return Skipped("no schema registry configured (--registry)")
	}
	d.registry, err = schemas.NewClient(d.cfg.Registry)
	if err != nil {
		return err
	}
	err = d.registry.Warm(ctx)
	if isNotRegistered(err) {
		return nil
	}
	return err
}

func isNotRegistered(err error) bool {
	var missing *schemas.NotRegisteredError
	return errors.As(err, &missing)
}

func (d *Doctor) checkSchemas(ctx context.Context) ([]Finding, error) {
	oneLine := func(err error) string { return strings.ReplaceAll(err.Error(), "\n", "; ") }
	if err := d.registry.Warm(ctx); isNotRegistered(err) {
		return []Finding{{
			Level: Error, What: "schemas are missing, so events cannot be published: " + oneLine(err), Fix: "ebb admin migrate",
		}}, nil
	}
	err := d.registry.Check(ctx)
	var conflict *schemas.IncompatibleError
	if !errors.As(err, &conflict) {
		return nil, err
	}
	return []Finding{
		{
			Level: Error, What: "schemas are incompatible with registered versions: " + oneLine(err),
			Fix: "make the schemas compatible; run go test ./schemas for details",
		},
	}, nil
}

func (d *Doctor) openConnect(ctx context.Context) (err error) {
	if d.cfg.Connect == "" {
		return Skipped("no Kafka Connect URL configured (--connect)")
	}
	d.connect, err = connector.NewClient(d.cfg.Connect, &http.Client{Timeout: 5 * time.Second})
	if err != nil {
		return err
	}
	_, err = d.connect.Status(ctx, d.cfg.Connector)
	if isNoConnector(err) {
		return nil
	}
	return err
}

func isNoConnector(err error) bool {
	var unknown *connector.NotFoundError
	return errors.As(err, &unknown)
}

// checkPlugin checks that the installed Debezium release is not known to lose rows on restart.
func (d *Doctor) checkPlugin(ctx context.Context) ([]Finding, error) {
	version, err := d.connect.Version(ctx)
	var missing *connector.MissingPluginError
	if errors.As(err, &missing) {
		return []Finding{
			{Level: Error, What: err.Error(), Fix: "install debezium-connector-postgres in the worker's plugin.path and restart the worker"},
		}, nil
	}
	if err != nil {
		return nil, err
	}
	var major, minor int
	if _, err := fmt.Sscanf(version, "%d.%d", &major, &minor); err != nil {
		return nil, fmt.Errorf("parse Debezium version %q: %w", version, err)
	}
	if major > 3 || major == 3 && minor >= 7 {
		return nil, nil
	}
	return []Finding{{Level: Error, What: fmt.Sprintf("Debezium %s loses rows from interleaved transactions on restart", version),
		Fix: "install Debezium 3.7.0.Final or later, then run " + suggest.RecoverSince("", time.Time{}).Code()}}, nil
}

func (d *Doctor) checkConnectorState(ctx context.Context) ([]Finding, error) {
	s, err := d.connect.Status(ctx, d.cfg.Connector)
	switch {
	case isNoConnector(err):
		return []Finding{
			{
				Level: Error, What: fmt.Sprintf("connector %s does not exist, so no events are published", d.cfg.Connector), Fix: "ebb apply",
			},
		}, nil
	case err != nil:
		return nil, err
	case s.IsRunning():
		return nil, nil
	case s.Halted():
		return []Finding{
			{
				Level: Warn, What: fmt.Sprintf("the connector is %s; the slot retains new events until it resumes", s.OverallState()),
				Fix: "ebb admin connector restart",
			},
		}, nil
	case s.Failure() == "":
		return []Finding{
			{
				Level: Error, What: fmt.Sprintf("the connector is not running (%s, %d tasks)", s.OverallState(), len(s.Tasks)),
				Fix: "ebb admin connector restart",
			},
		}, nil
	}
	fix := "ebb admin connector restart # ebb run monitor does this automatically"
	if connector.SlotGone(s.Failure()) {
		fix = recoverFix
	}
	return []Finding{
		{Level: Error, What: "the connector failed, and Kafka Connect will not restart it: " + connector.Cause(s.Failure()), Fix: fix},
	}, nil
}

// checkConnectorConfig compares the connector's config with the one that `ebb apply`
// generates for the published tables.
func (d *Doctor) checkConnectorConfig(ctx context.Context) ([]Finding, error) {
	have, err := d.connect.Config(ctx, d.cfg.Connector)
	if isNoConnector(err) {
		return nil, Skipped("not checked: the connector does not exist")
	}
	if err != nil {
		return nil, err
	}
	want := connector.Config{Namespace: d.cfg.Namespace, Prefix: have["topic.prefix"], Slot: d.cfg.Slot}
	var out []Finding
	for _, ch := range want.UnsafeOptions(have) {
		out = append(out, Finding{Level: Error,
			What: fmt.Sprintf("%s is %q, expected %q: events may be lost, altered or delayed", ch.Key, ch.Before, ch.After),
			Fix:  "ebb apply"})
	}
	return out, nil
}
