package connector

import (
	"errors"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/sources"
)

// NeedsRelayError indicates that Debezium cannot express a source's mapping.
type NeedsRelayError struct{ Source, Reason string }

func (e *NeedsRelayError) Error() string {
	return fmt.Sprintf("Debezium cannot stream source %s: %s", e.Source, e.Reason)
}

// NeedsRelay reports whether only the relay can stream the source's table.
func NeedsRelay(spec *sources.Spec) bool { return CheckSource(spec) != nil }

// CheckSource returns a [*NeedsRelayError] if Debezium cannot stream the source's table. It returns
// nil for a source without a stream of its own.
func CheckSource(spec *sources.Spec) error {
	if !spec.HasStream() {
		return nil
	}
	if spec.Fields.Key.Path != nil {
		return &NeedsRelayError{spec.Aggregate, "fields.key is a path, and Debezium can only copy a column to the record key"}
	}
	names := []string{spec.Outbox.Table, spec.Fields.Key.Name, spec.Fields.Payload.Name}
	for _, h := range spec.Headers() {
		names = append(names, h.Column)
	}
	for _, name := range names {
		// Connect trims values, splits lists at commas and resolves ${...}, and has no escapes.
		if name != strings.TrimSpace(name) || strings.Contains(name, ",") || strings.Contains(name, "${") {
			return &NeedsRelayError{spec.Aggregate, fmt.Sprintf("the name %q cannot be written in a connector option", name)}
		}
	}
	return nil
}

var notInVariable = regexp.MustCompile(`[^A-Z0-9]`)

// PasswordVariable returns the variable in the worker's environment that holds the database
// password of a source outside Ebb's database.
func PasswordVariable(ns names.Namespace, aggregate string) string {
	return ns.WorkerVariable("EBB_CDC_PASSWORD_" + notInVariable.ReplaceAllString(strings.ToUpper(aggregate), "_"))
}

// ForSource returns the configuration of a source's connector. It inherits s.Set, except that the
// connection options of Ebb's database do not apply to another one. The source must have a stream.
func (s Settings) ForSource(layout cdc.Layout) (Config, error) {
	if err := s.Validate(); err != nil {
		return Config{}, err
	}
	spec := layout.Spec
	if err := CheckSource(spec); err != nil {
		return Config{}, err
	}
	stream := spec.Stream(s.ownSlot())
	out := Config{
		Name: stream.Connector, Slot: stream.Slot, Publication: stream.Publication, Table: spec.Outbox.Table,
		namespace: s.Namespace, layout: layout, overrides: s.Set,
	}
	if spec.Outbox.Database == "" {
		return out, nil
	}
	dsn, err := spec.Outbox.DSN("")
	if err != nil {
		return Config{}, err
	}
	out.overrides, err = databaseOptions(dsn)
	if err != nil {
		return Config{}, fmt.Errorf("outbox.database: %s %w", spec.Outbox.Database, err)
	}
	out.overrides["database.password"] = "${env:" + PasswordVariable(s.Namespace, spec.Aggregate) + "}"
	for key, value := range s.Set {
		if !strings.HasPrefix(key, "database.") && !strings.HasPrefix(key, "driver.") {
			out.overrides[key] = value
		}
	}
	return out, nil
}

// certificateFile matches the file settings of a connection string, which pgconn does not expose.
var certificateFile = regexp.MustCompile(`[?&\s](sslrootcert|sslcert|sslkey)\s*=\s*(?:'([^']*)'|([^&\s]+))`)

// databaseOptions returns the connection options for a DSN, without the password. The error never
// includes the DSN.
func databaseOptions(dsn string) (map[string]string, error) {
	cfg, err := pgconn.ParseConfig(dsn)
	if err != nil {
		return nil, errors.New("is not a valid connection string, or names a certificate file that cannot be read")
	}
	if strings.HasPrefix(cfg.Host, "/") {
		return nil, errors.New("must name a host that Kafka Connect can reach, not a Unix socket")
	}
	for _, f := range cfg.Fallbacks {
		if f.Host != cfg.Host || f.Port != cfg.Port {
			return nil, errors.New("names several hosts, but Debezium connects to only one")
		}
	}
	out := map[string]string{
		"database.hostname": cfg.Host, "database.port": strconv.Itoa(int(cfg.Port)), "database.dbname": cfg.Database,
		"database.user": cfg.User, "database.sslmode": sslMode(cfg),
	}
	if cfg.Database == "" {
		out["database.dbname"] = cfg.User
	}
	for _, m := range certificateFile.FindAllStringSubmatch(" "+dsn, -1) {
		path := m[2] + m[3]
		if unescaped, err := url.PathUnescape(path); err == nil && strings.Contains(dsn, "://") {
			path = unescaped
		}
		if m[1] == "sslrootcert" && path == "system" {
			out["database.sslfactory"] = "org.postgresql.ssl.DefaultJavaSSLFactory"
		} else {
			out["database."+m[1]] = path
		}
	}
	return out, nil
}

// sslMode recovers the sslmode from the TLS settings into which pgconn has translated it.
func sslMode(cfg *pgconn.Config) string {
	tls := cfg.TLSConfig
	fallback := len(cfg.Fallbacks) > 0
	switch {
	case tls == nil && fallback:
		return "allow"
	case tls == nil:
		return "disable"
	case fallback:
		return "prefer"
	case !tls.InsecureSkipVerify:
		return "verify-full"
	case tls.VerifyPeerCertificate != nil:
		return "verify-ca"
	}
	return "require"
}

// transforms returns the options that turn a source's rows into records. The records are the
// same whichever transformation makes them.
func (c Config) transforms() map[string]string {
	out := map[string]string{
		"predicates.isOutbox.pattern": regexp.QuoteMeta(c.Name+".") + ".*",
		"decimal.handling.mode":       "string",
	}
	if c.layout.Standard() {
		maps.Copy(out, c.router())
	} else {
		maps.Copy(out, c.columnCopier())
	}
	return out
}

// router returns the options of the EventRouter for a table with the standard layout.
func (c Config) router() map[string]string {
	var placements []string
	for _, h := range c.layout.Headers()[1:] { // the EventRouter writes the first header, the ID, itself
		placements = append(placements, h.Column+":header:"+h.Name)
	}
	return map[string]string{
		"transforms":                  "outbox",
		"transforms.outbox.type":      eventRouterClass,
		"transforms.outbox.predicate": "isOutbox",
		// Every row goes to the source's topic, where consumers skip other aggregate types. Routing by
		// value would write to the topics of other sources. The flag lets the pattern match line feeds.
		"transforms.outbox.route.topic.regex":                 "(?s).*",
		"transforms.outbox.route.topic.replacement":           c.layout.Spec.Topic(c.namespace),
		"transforms.outbox.table.fields.additional.placement": strings.Join(placements, ","),
	}
}

// columnCopier returns the options that copy the columns of any other table to a record. They use
// Kafka's own transformations, because the EventRouter requires an ID column and a text column that
// is never null.
func (c Config) columnCopier() map[string]string {
	out := map[string]string{}
	var chain []string
	add := func(name, class string, options map[string]string) {
		chain = append(chain, name)
		maps.Copy(options, map[string]string{"type": "org.apache.kafka.connect.transforms." + class, "predicate": "isOutbox"})
		for key, value := range options {
			out["transforms."+name+"."+key] = value
		}
	}
	const useDefault = "replace.null.with.default" // would replace NULL with the column's default
	f := c.layout.Spec.Fields
	add("row", "ExtractField$Value", map[string]string{"field": "after"})
	add("keyColumn", "ValueToKey", map[string]string{"fields": f.Key.Name, useDefault: "false"})
	add("key", "ExtractField$Key", map[string]string{"field": f.Key.Name, useDefault: "false"})
	for _, h := range c.layout.Headers() { // one each, because a list cannot repeat a column
		add(h.Name, "HeaderFrom$Value", map[string]string{"fields": h.Column, "headers": h.Name, "operation": "copy", useDefault: "false"})
	}
	add("payload", "ExtractField$Value", map[string]string{"field": f.Payload.Name, useDefault: "false"})
	add("topic", "RegexRouter", map[string]string{"regex": ".+", "replacement": c.layout.Spec.Topic(c.namespace)})
	out["transforms"] = strings.Join(chain, ",")
	return out
}
