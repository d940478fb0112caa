package console_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/storetest"
)

const (
	encryptKey = "a2tra2tra2tra2tra2tra2tra2tra2tra2tra2tra2s="
	payHead    = "destination: pay\naggregate: booking\non: placed\nbase_url: \"${env:PAY_URL}\"\nidempotent: true\n"
)

func (b fixture) registerFile(source string) *config.Spec {
	b.Helper()
	file, err := config.Parse("destination.yaml", []byte(source))
	require.NoError(b, err)
	_, err = storetest.Replace(b.Context(), b.sagas, []sagastore.Destination{endpoint.Destination(file)})
	require.NoError(b, err)
	return file
}

// charge creates a booking with the given event, delivers it to a fake API that returns status and
// response, and returns the saga ID.
func (b fixture) charge(file *config.Spec, event string, status int, response string) saga.ID {
	b.Helper()
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		_, _ = io.WriteString(w, response)
	}))
	defer api.Close()
	env := map[string]string{"PAY_URL": api.URL, "EBB_ENCRYPTION_KEY": encryptKey, "EBB_ALLOW_PRIVATE": "1"}
	lookup := config.Lookup{Env: func(name string) (string, bool) { return env[name], env[name] != "" }}
	ep, err := endpoint.New(endpoint.Config{Live: file, Store: endpoint.StoreOf(b.sagas), Lookup: lookup})
	require.NoError(b, err)
	defer ep.Close()

	ctx := b.Context()
	e := b.ingestBooking("pay", event)
	got, err := b.sagas.Steps.Claim(ctx, sagastore.ClaimRequest{
		Destination: "pay", Direction: saga.Do, Worker: "w", Limit: 1, Lease: time.Minute, Prepare: ep.Prepare,
	})
	require.NoError(b, err)
	require.Len(b, got.Claimed, 1)
	result := ep.Attempt(ctx, got.Claimed[0])
	require.Equal(b, status, result.Exchange.Status, result.Result.Reason)
	result.Claimed = got.Claimed[0]
	result.Worker = "w"
	_, err = b.sagas.Steps.Record(ctx, []sagastore.AttemptResult{result})
	require.NoError(b, err)
	return e.ID
}

func (b fixture) search(value string) (a inspect.Explanation) {
	b.Helper()
	got := b.get("/api/why/" + url.PathEscape(value))
	require.Contains(b, []int{200, 404}, got.status, got.text)
	require.NoError(b, json.Unmarshal([]byte(got.text), &a))
	return a
}

func TestSearch_MatchesWholeValues(t *testing.T) {
	t.Parallel()
	b := setup(t)
	file := b.registerFile(payHead + `request:
  url: /pay/u-{{ meta.aggregateId }}?q=q-{{ meta.aggregateId }}
  headers: { X-Ref: "h-{{ meta.aggregateId }}" }
result: [{ succeeded: status == 200 }]
undo: none`)
	b.charge(file, `{}`, 200, `{}`)
	b.exec("UPDATE ebb.sagas SET aggregate_id = '100'") // numbers the next from 101, because shorter values match only IDs
	b.charge(file, `{"ref":"REF-1"}`, 200, `{"id":"ch_250","batch":"b_1","n":9007199254740993,"name":"Zo\u00eb a\/b"}`)
	b.charge(file, `{}`, 200, `{"id":"ch_2500","items":[{"batch":"b_1"}],"charge":101,"note":"see ch_250"}`)
	b.charge(file, `{}`, 200, `<id>x-ch_250</id>`)
	const response = " in a response from pay"
	for value, want := range map[string][]string{
		"ch_25": nil, "h_250": nil, "CH_250": nil, "ch_25%": nil, "ch_25.": nil, "batch": nil, "null": nil, "REF": nil, "u-10": nil,
		"9007199254740992": nil, `"id":"ch_250"`: nil, "0101": nil,
		"ch_250":           {"101 $.id" + response},
		"9007199254740993": {"101 $.n" + response},
		"Zoë a/b":          {"101 $.name" + response},
		"x-ch_250":         {"103 body" + response},
		"b_1":              {"102 $.items[0].batch" + response, "101 $.batch" + response},
		"101":              {"101 ID", "102 $.charge" + response},
		"REF-1":            {"101 $.ref in an event"},
		"u-102":            {"102 URL in a request to pay"},
		"q-102":            {"102 URL in a request to pay"},
		"h-102":            {"102 header X-Ref in a request to pay"},
	} {
		var got []string
		page := b.get("/find?id=" + url.QueryEscape(value))
		require.Empty(t, page.header.Get("Location"), value)
		for _, m := range b.search(value).Matches {
			got = append(got, m.AggregateID+" "+m.Location())
			require.Contains(t, page.text, `href="/aggregates/booking/`+m.AggregateID+`"`)
			require.Contains(t, page.text, m.Location())
		}
		require.Equal(t, want, got, value)
	}
	require.Empty(t, b.search("b_1").AggregateID, "an ambiguous value selects no aggregate")
	require.Equal(t, "/aggregates/booking/103", b.get("/find?id=103").header.Get("Location"))
}

func TestSearch_PagesThroughCandidates(t *testing.T) {
	t.Parallel()
	b := setup(t)
	file := b.registerFile(payHead + "request: { url: /pay }\nresult: [{ succeeded: status == 200 }]\nundo: none")
	b.charge(file, `{}`, 200, `{"id":"rare"}`)
	for i := range 101 {
		b.charge(file, `{}`, 200, fmt.Sprintf(`{"rare":%d,"currency":"EUR"}`, i))
	}
	require.Equal(t, "1", b.search("rare").AggregateID)
	common := b.search("EUR")
	require.Len(t, common.Matches, 50)
	require.True(t, common.Incomplete)
}

func TestSearch_FindsValuesInEncryptedBodies(t *testing.T) {
	t.Parallel()
	keys, err := keyring.Parse(encryptKey)
	require.NoError(t, err)
	b := withoutSources(t, keys)
	b.registerSource("booking", "")
	file := b.registerFile(payHead + `request: { url: /pay, body: { email: "{{ event.email }}" } }
result: [{ succeeded: status == 200 }]
undo: none`)
	b.charge(file, `{"email":"first@example.com"}`, 200, `{"id":"ch_250"}`)
	b.charge(file, `{"email":"second@example.com"}`, 200, `{"id":"ch_2500"}`)
	require.Equal(t, "1", b.search("ch_250").AggregateID)
	require.Equal(t, "2", b.search("second@example.com").AggregateID)
	require.Empty(t, b.search("ch_25").Matches)

	// Search decrypts 500 sagas at a time, so booking 2 ends the first batch and booking 1 starts the second.
	for range 499 {
		b.ingestBooking("pay", `{}`)
	}
	require.Equal(t, "2", b.search("ch_2500").AggregateID)
	require.Equal(t, "1", b.search("ch_250").AggregateID)

	keyless, err := sagastore.Open(sagastore.Config{Env: testkit.Env(b.pool), Encoder: encoder{}})
	require.NoError(t, err)
	_, err = inspect.Why(t.Context(), inspect.StatusConfig{Env: testkit.Env(b.pool), Store: keyless}, "ch_250")
	require.ErrorContains(t, err, "the search is incomplete")
	require.ErrorContains(t, err, "EBB_ENCRYPTION_KEY")
}
