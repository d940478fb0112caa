package doctor

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/schemas"
)

// openRegistry fetches the schema IDs. Missing schemas are left for the schemas check to report.
func (d *Doctor) openRegistry(ctx context.Context) (err error) {
	if len(d.cfg.Registry.URLs) == 0 {
		return Skipped("no schema registry is named (--registry)")
	}
	if d.registry, err = schemas.NewClient(d.cfg.Registry); err != nil {
		return err
	}
	if err = d.registry.Warm(ctx); isMissing(err) {
		return nil
	}
	return err
}

func isMissing(err error) bool {
	var missing *schemas.NotRegisteredError
	return errors.As(err, &missing)
}

func (d *Doctor) schemas(ctx context.Context) ([]Finding, error) {
	oneLine := func(err error) string { return strings.ReplaceAll(err.Error(), "\n", "; ") }
	if err := d.registry.Warm(ctx); isMissing(err) {
		return []Finding{{Level: Error, What: "schemas are missing, and with them nothing can be published: " + oneLine(err), Fix: "ebb migrate"}}, nil
	}
	err := d.registry.Check(ctx)
	var conflict *schemas.IncompatibleError
	if !errors.As(err, &conflict) {
		return nil, err
	}
	return []Finding{{Level: Error, What: "readers of the older schemas would fail: " + oneLine(err), Fix: "release a schema that follows them; go test ./schemas names what does not"}}, nil
}

func (d *Doctor) openConnect(ctx context.Context) (err error) {
	if d.cfg.Connect == "" {
		return Skipped("no Kafka Connect is named (--connect)")
	}
	if d.connect, err = connector.NewClient(d.cfg.Connect, &http.Client{Timeout: 5 * time.Second}); err != nil {
		return err
	}
	_, err = d.connect.Status(ctx, d.cfg.Connector)
	if isUnknown(err) {
		return nil
	}
	return err
}

func isUnknown(err error) bool {
	var none *connector.UnknownError
	return errors.As(err, &none)
}

// plugin checks that the installed Debezium release is not known to lose rows on restart.
func (d *Doctor) plugin(ctx context.Context) ([]Finding, error) {
	version, err := d.connect.Version(ctx)
	var missing *connector.MissingPluginError
	if errors.As(err, &missing) {
		return []Finding{{Level: Error, What: err.Error(), Fix: "unpack debezium-connector-postgres into plugin.path of the worker, and restart it"}}, nil
	}
	var major, minor int
	if _, scanErr := fmt.Sscanf(version, "%d.%d", &major, &minor); err != nil || scanErr != nil || major > 3 || major == 3 && minor >= 7 {
		return nil, errors.Join(err, scanErr)
	}
	return []Finding{{Level: Error, What: fmt.Sprintf("Debezium %s loses rows of interleaved transactions at a restart", version),
		Fix: "install Debezium 3.7.0.Final or newer; then ebb recover --since TIME"}}, nil
}

func (d *Doctor) connectorState(ctx context.Context) ([]Finding, error) {
	s, err := d.connect.Status(ctx, d.cfg.Connector)
	switch {
	case isUnknown(err):
		return []Finding{{Level: Error, What: fmt.Sprintf("connector %s does not exist: nothing is streamed", d.cfg.Connector), Fix: "ebb connector apply"}}, nil
	case err != nil || s.Runs():
		return nil, err
	case s.Halted():
		return []Finding{{Level: Warn, What: fmt.Sprintf("it is %s: the slot keeps what is written meanwhile", s.Says()), Fix: "ebb connector restart"}}, nil
	case s.Failure() == "":
		return []Finding{{Level: Error, What: fmt.Sprintf("it does not run: it is %s, with %d tasks", s.Says(), len(s.Tasks)), Fix: "ebb connector restart"}}, nil
	}
	fix := "ebb connector restart; ebb monitor does that by itself"
	if connector.SlotGone(s.Failure()) {
		fix = recoverDatabase
	}
	return []Finding{{Level: Error, What: "it has failed, and Connect does not restart it: " + connector.Cause(s.Failure()), Fix: fix}}, nil
}

// connectorConfig compares the connector's config with the one that `ebb connector apply` generates
// for the published tables.
func (d *Doctor) connectorConfig(ctx context.Context) ([]Finding, error) {
	have, err := d.connect.Config(ctx, d.cfg.Connector)
	if isUnknown(err) {
		return nil, Skipped("not checked: there is no connector")
	}
	if err != nil {
		return nil, err
	}
	want := connector.Config{Prefix: have["topic.prefix"], Slot: d.cfg.Slot, Tables: d.cfg.Tables}
	if d.conn != nil {
		if want.Tables, err = d.published(ctx); err != nil {
			return nil, err
		}
	}
	var out []Finding
	for _, ch := range want.Wrong(have) {
		out = append(out, Finding{Level: Error, What: fmt.Sprintf("%s is %q, and not %q: events are lost, changed or held up", ch.Key, ch.Before, ch.After),
			Fix: "ebb connector apply"})
	}
	return out, nil
}
