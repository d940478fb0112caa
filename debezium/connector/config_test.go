package connector_test

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/cdc"
)

// configWith returns the configuration for a table in Ebb's database.
func configWith(t *testing.T, set map[string]string) connector.Config {
	t.Helper()
	config, err := connector.Settings{Set: set}.ForSource(cdc.Layout{Spec: parse(t, "outbox: {table: a.outbox}")})
	require.NoError(t, err)
	return config
}

// The router must receive the records of the outbox, but no heartbeats.
func TestRender_PredicateMatchesOnlyOutbox(t *testing.T) {
	t.Parallel()
	config := configWith(t, nil).Render()
	prefix := config["topic.prefix"]
	pattern := regexp.MustCompile("^(?:" + config["predicates.isOutbox.pattern"] + ")$")
	for topic, want := range map[string]bool{
		prefix + ".a.outbox": true, "__debezium-heartbeat." + prefix: false,
	} {
		require.Equal(t, want, pattern.MatchString(topic), topic)
	}
	require.Equal(t, `a\.outbox`, config["table.include.list"])
}

func TestRender_AppliesSettings(t *testing.T) {
	t.Parallel()
	config := configWith(t, map[string]string{
		"max.batch.size": "4096", "producer.override.sasl.jaas.config": "${env:JAAS}", "poll.interval.ms": "50",
		"database.hostname": "db", "database.password": "${file:/run/x:password}",
	}).Render()
	for key, want := range map[string]string{
		"poll.interval.ms": "50", "database.hostname": "db",
		"database.port": "${env:EBB_CDC_PORT}", "database.password": "${file:/run/x:password}", "max.batch.size": "4096",
		"producer.override.max.in.flight.requests.per.connection": "1", "producer.override.sasl.jaas.config": "${env:JAAS}",
	} {
		require.Equal(t, want, config[key], key)
	}
}

func TestForSource_RejectsUnsafeConfig(t *testing.T) {
	t.Parallel()
	const secret = "hunter2"
	for want, c := range map[string]connector.Settings{
		"database.password is a literal value (7 characters)": {Set: map[string]string{"database.password": secret}},
		`producer.override.max.in.flight.requests.per.connection cannot be set`: {
			Set: map[string]string{"producer.override.max.in.flight.requests.per.connection": "5"}},
		`errors.tolerance cannot be set`: {Set: map[string]string{"errors.tolerance": "all"}},
		"producer.override.sasl.jaas.config is a literal value (7 characters)": {
			Set: map[string]string{"producer.override.sasl.jaas.config": secret},
		},
		`heartbeat.interval.ms cannot be set`: {Set: map[string]string{"heartbeat.interval.ms": "0"}},
	} {
		_, err := c.ForSource(cdc.Layout{Spec: parse(t, "outbox: {table: a.outbox}")})
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), secret)
	}
}

func TestUnsafeOptions(t *testing.T) {
	t.Parallel()
	c := configWith(t, nil)
	have := c.Render()
	require.Empty(t, c.UnsafeOptions(have))
	have["database.hostname"] = "db"
	have["max.batch.size"] = "4096"
	require.Empty(t, c.UnsafeOptions(have))
	have["snapshot.mode"] = "initial"
	have["database.password"] = "hunter2"
	have["transforms.outbox.table.expand.json.payload"] = "true"
	delete(have, "tombstones.on.delete")
	require.Equal(t, []connector.Change{
		{Key: "database.password", Before: "***", After: "${env:EBB_CDC_PASSWORD}"},
		{Key: "snapshot.mode", Before: "initial", After: "no_data"},
		{Key: "tombstones.on.delete", After: "false"},
		{Key: "transforms.outbox.table.expand.json.payload", Before: "true"},
	}, c.UnsafeOptions(have))
}

func TestDiff_MasksSecrets(t *testing.T) {
	t.Parallel()
	before := map[string]string{
		"name": "x", "a": "1", "gone": "g", "same": "s", "database.password": "old-secret", "ssl.key.password": "${env:A}",
	}
	after := map[string]string{"a": "2", "new": "n", "same": "s", "database.password": "${env:P}", "ssl.key.password": "${env:B}"}
	require.Equal(t, []connector.Change{
		{Key: "a", Before: "1", After: "2"},
		{Key: "database.password", Before: "***", After: "${env:P}"},
		{Key: "gone", Before: "g"},
		{Key: "new", After: "n"},
		{Key: "ssl.key.password", Before: "${env:A}", After: "${env:B}"},
	}, connector.Diff(before, after))
	require.Empty(t, connector.Diff(before, before))
}
