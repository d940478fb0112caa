package main

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

func TestPrintJSON_EmptyLists(t *testing.T) {
	t.Parallel()
	type inner struct{ List []int }
	type document struct {
		inner
		Pointer, Nil *inner
		Items        []inner
		Map          map[string]any
		Omitted      []int `json:",omitempty"`
		Bytes        []byte
		Raw          json.RawMessage
		Time         time.Time
	}
	doc := document{Pointer: &inner{}, Items: []inner{{}, {[]int{1}}}, Map: map[string]any{"a": inner{}, "b": nil}}
	var out strings.Builder
	require.NoError(t, (&env{stdout: &out}).printJSON(doc))
	require.JSONEq(t, `{"List":[], "Pointer":{"List":[]}, "Nil":null, "Items":[{"List":[]},{"List":[1]}],
		"Map":{"a":{"List":[]},"b":null}, "Bytes":null, "Raw":null, "Time":"0001-01-01T00:00:00Z"}`, out.String())
	require.Nil(t, doc.Pointer.List, "the argument is not modified")
	require.Nil(t, doc.Items[0].List)
}

// Lists are JSON Lines, so a jq filter such as .sagaId must not see a placeholder for an empty list.
func TestListCommands_PrintNoJSONIfEmpty(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	dsn := testkit.DB(t, sagastore.Migrate)
	for _, command := range []string{"saga list", "source list", "destination list", "operation list", "dlq list"} {
		status, stdout, stderr := ebb(t, append(strings.Fields(command), "--json", "--dsn", dsn)...)
		require.Equal(t, exitOK, status, "%s: %s", command, stderr)
		require.Empty(t, stdout, command)
	}
}
