package console_test

import (
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// withSpellings returns a console whose trips have IDs and customers that are easily mistaken for each other.
func withSpellings(t *testing.T) fixture {
	t.Helper()
	b := setup(t)
	b.addSource("trip", guestFacts)
	for _, trip := range []struct{ id, body string }{
		{"100", `{"guest":"Ann@Shop.example","code":"Ref-Q"}`}, {"7", `{"guest":"bob"}`}, {"#7", `{"guest":" bob"}`},
		{" 7", `{"guest":"Eve"}`}, {"Ord-A", `{"guest":"eve"}`}, {"ord-b", `{}`}, {"xy", `{}`}, {"XY", `{}`},
		{"#77", `{"guest":"Müller"}`}, {"#K8", `{"guest":"Özil","code":"ÄB-1"}`}, {"Köln-1", `{}`},
	} {
		b.consume("trip/"+trip.id, 1, trip.body, saga.OutcomeSucceeded)
	}
	return b
}

func TestSearch_IgnoresSpacesHashAndCase(t *testing.T) {
	t.Parallel()
	b := withSpellings(t)
	for value, want := range map[string][]string{
		"#100": {"100"}, "\u00a0# 100\u200b\t": {"100"}, " trip/100 ": {"100"},
		"7": {"7"}, "#7": {"#7"}, " #7 ": {"#7"}, " 7": {" 7"}, "7 ": {"7"},
		"ord-a": {"Ord-A"}, "#ORD-A": {"Ord-A"}, "trip/ORD-B": {"ord-b"}, "xy": {"xy"}, "XY": {"XY"}, "Xy": {"XY", "xy"},
		"ann@shop.EXAMPLE\u00a0": {"100"}, "BOB": {"7"}, "eve": {" 7", "Ord-A"}, "ref-q": {"100"},
		"77": {"#77"}, "trip/77": {"#77"}, "k8": {"#K8"},
		"MÜLLER": {"#77"}, "özil": {"#K8"}, "äb-1": {"#K8"}, "KÖLN-1": {"Köln-1"},
		"#": nil, "\u00a0": nil, "#101": nil,
	} {
		var got []string
		for _, m := range b.search(value).Matches {
			got = append(got, m.AggregateID)
		}
		require.ElementsMatch(t, want, got, "%q", value)
	}
	require.Equal(t, 303, b.get("/find?id=%23100").status)
	require.Contains(t, b.get("/find?id=ann@shop.example").text, "customer=Ann%40Shop.example", "the list has the stored spelling")
	require.NotContains(t, b.get("/find?id=eve").text, `id="customer"`, "no list has both customers")
	for _, path := range []string{"/find?id=nobody", "/api/why/nobody"} {
		require.Contains(t, b.get(path).text, "case matters")
	}
}

func TestFilters_IgnoreOnlySpaces(t *testing.T) {
	t.Parallel()
	b := withSpellings(t)
	for _, test := range []struct{ name, value, want string }{
		{"customer", "\u00a0Ann@Shop.example ", "100"}, {"customer", "bob ", "7"}, {"customer", " bob", "#7"},
		{"customer", "eve", "Ord-A"}, {"id", " 100\u00a0", "100"}, {"id", " 7", " 7"}, {"customer", "EVE", ""}, {"customer", " ", ""},
	} {
		query := url.Values{test.name: {test.value}, "source": {"trip "}, "destination": {"\u00a0to-trip"}}
		rows := b.rows("/aggregates?" + query.Encode())
		query.Del("destination")
		preview := b.get("/operations/new?action=cancel&" + query.Encode()).text
		if test.want == "" {
			require.Empty(t, rows, query)
			require.NotContains(t, preview, "/aggregates/trip/", query)
			continue
		}
		require.Len(t, rows, 1, query)
		require.Contains(t, rows[0], "trip/"+test.want+" ", query)
		require.Contains(t, preview, "/aggregates/trip/"+url.PathEscape(test.want)+`"`, query)
	}
	require.Contains(t, b.get("/aggregates?customer=EVE").text, "Case matters")
}

func TestAudit_FindsATargetAsSearchDoes(t *testing.T) {
	t.Parallel()
	b := withSpellings(t)
	for _, id := range []string{"Ord-A", "7", "#7", "#77"} {
		require.NoError(t, sagastore.RecordAction(t.Context(), b.pool, "cancel", "trip "+id, sagastore.Action{Who: "kim", Reason: "asked"}))
	}
	for target, want := range map[string]string{"#ORD-A": "Ord-A", "trip/ord-a": "Ord-A", "7": "7", "#7": "#7", "77": "#77"} {
		require.Equal(t, []string{"kim Cancel trip/" + want + " asked"}, b.auditRows("/audit?target="+url.QueryEscape(target)), target)
	}
}
