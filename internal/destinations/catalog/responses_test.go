package catalog_test

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/catalog"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/dryrun"
)

// vendorResponse is a minimal response in a vendor's format, with its correct classification.
type vendorResponse struct {
	Vendor, Call, Expect string
	Status               int
	// Body is a JSON string if the response is not plain JSON.
	Body json.RawMessage
}

func (r vendorResponse) call() config.TestCall {
	body := []byte(r.Body)
	var text string
	if json.Unmarshal(r.Body, &text) == nil {
		body = []byte(text)
	}
	kind, _, _ := strings.Cut(r.Call, " ")
	return config.TestCall{Kind: kind, Response: &config.SampleResponse{Status: r.Status, Header: http.Header{}, Body: body}}
}

// file returns the vendor's shipped file with the event of its first test case, or else its file in
// testdata.
func (r vendorResponse) file(t *testing.T) (*config.Spec, config.TestCase) {
	t.Helper()
	shipped := map[string]string{"stripe undo (cancel)": "stripe-authorize", "webhook request": "standard-webhooks"}
	name := cmp.Or(shipped[r.Vendor+" "+r.Call], r.Vendor)
	if tests, err := fs.ReadFile(catalog.Files, name+".test.yaml"); !errors.Is(err, fs.ErrNotExist) {
		cases, err := config.ParseTests(name+".test.yaml", tests)
		require.NoError(t, err)
		spec, err := dryrun.ReadSpec(name + ".yaml")
		require.NoError(t, err)
		return spec, config.TestCase{Event: cases[0].Event}
	}
	spec, err := dryrun.ReadSpec("testdata/" + name + ".yaml")
	require.NoError(t, err)
	return spec, config.TestCase{Event: []byte(`{"orderId": 1001}`)}
}

func TestVendorResponses(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("testdata/vendor-responses.json")
	require.NoError(t, err)
	var all []vendorResponse
	require.NoError(t, json.Unmarshal(text, &all))
	require.NotEmpty(t, all)

	for _, r := range all {
		t.Run(fmt.Sprint(r.Vendor, " ", r.Call, " ", r.Status, " ", r.Expect), func(t *testing.T) {
			spec, c := r.file(t)
			if r.Call != "request" {
				success := slices.IndexFunc(all, func(other vendorResponse) bool {
					return other.Vendor == r.Vendor && other.Call == "request" && other.Expect == "succeeded"
				})
				c.Calls = append(c.Calls, all[success].call())
			}
			c.Calls = append(c.Calls, r.call())
			calls, err := dryrun.Try(spec, c)
			require.NoError(t, err)
			got := calls[len(c.Calls)-1]
			require.Equal(t, r.Status, got.Status, "the request failed to render: %s", got.Reason)
			require.Contains(t, strings.Split(r.Expect, " or "), got.Result, "%s: %s", r.Body, got.Explanation())
		})
	}
}
