package names_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/process/names"
)

func TestParse_RejectsInvalidNamespaces(t *testing.T) {
	for _, text := range []string{"EU", "eu-1", "eu.1", "1eu", "_eu", "eu_", " eu", "eu\n", "ebb", "outbox", "eu_ebb_outbox_x",
		strings.Repeat("a", 31)} {
		_, err := names.Parse(text)
		require.ErrorContains(t, err, "invalid namespace", "%q", text)
	}
}

// Sources and destinations are named to look like parts of other namespaces.
func TestNamespaces_ShareNoName(t *testing.T) {
	var all []names.Namespace
	for _, text := range []string{"", "e", "eu", "eu_1", "eu_ebb", "ebb_eu", "event", strings.Repeat("a", 30)} {
		ns, err := names.Parse(text)
		require.NoError(t, err)
		all = append(all, ns)
	}
	owners := map[string]names.Namespace{}
	for _, ns := range all {
		for _, part := range []string{"eu", "1", "ebb", "ebb_outbox", "eu.ebb.x", "eu.outbox.event.x", strings.Repeat("z", 200)} {
			stream := names.SourceStream(ns.Slot(), part)
			require.Regexp(t, `^[a-z0-9_]{1,63}$`, stream.Slot)
			require.LessOrEqual(t, len(ns.Topic(part)), 249)
			for _, name := range []string{
				ns.Topic(part), ns.IdentityTopic(), ns.RelayStateTopic(), ns.Group(part), ns.TracesGroup(), ns.Slot(), stream.Slot,
				stream.Connector, ns.WorkerVariable("EBB_CDC_PASSWORD_" + part),
			} {
				if owner, taken := owners[name]; taken {
					require.Equal(t, ns, owner, name)
				}
				owners[name] = ns
			}
			owner, aggregate, ok := names.SplitTopic(ns.Topic(part))
			require.Equal(t, []any{ns, part, true}, []any{owner, aggregate, ok})
		}
	}
	for name, owner := range owners { // recovery deletes groups by prefix, and ACLs match by prefix
		for _, ns := range all {
			if strings.HasPrefix(name, ns.Group("")) || strings.HasPrefix(name, ns.Topic("")) {
				require.Equal(t, owner, ns, name)
			}
		}
	}
}

func TestSplitTopic_RejectsOtherTopics(t *testing.T) {
	for _, topic := range []string{"orders", ".outbox.event.x", "euoutbox.event.x", "a.b.outbox.event.x", "eu"} {
		_, _, ok := names.SplitTopic(topic)
		require.False(t, ok, topic)
	}
}
