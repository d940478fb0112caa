package httpapi_test

import (
	"fmt"
	"net/http"
	"net/textproto"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/producer/sample/httpapi"
)

func reference(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile("../README.md")
	require.NoError(t, err)
	return string(text)
}

// The table in the API reference must list exactly the problem types defined in the code.
func TestReference_ListsAllProblemTypes(t *testing.T) {
	t.Parallel()
	text := reference(t)
	types := httpapi.ProblemTypes()
	for _, p := range types {
		require.Contains(t, text, fmt.Sprintf("| `%s` | %d | %s |", p.URI, p.Status, p.Title))
	}
	require.Equal(t, len(types), strings.Count(text, "| `urn:ebb:problem:"))
}

var (
	httpBlock = regexp.MustCompile("(?s)```http\n(.*?)```")
	// volatile matches values that differ between runs.
	volatile = regexp.MustCompile(`"(createdEvent|createdAt|updatedAt|instance)":"[^"]*"`)
)

// exchange is a request or response parsed from the API reference.
type exchange struct {
	first  string
	header textproto.MIMEHeader
	body   string
}

func parseExchange(text string) exchange {
	head, body, _ := strings.Cut(text, "\n\n")
	lines := strings.Split(strings.TrimSpace(head), "\n")
	e := exchange{first: lines[0], header: textproto.MIMEHeader{}, body: strings.TrimSpace(body)}
	for _, line := range lines[1:] {
		name, value, _ := strings.Cut(line, ": ")
		e.header.Set(name, value)
	}
	return e
}

// TestReference_Examples sends each example request and requires the documented response exactly,
// except for IDs and timestamps.
func TestReference_Examples(t *testing.T) {
	t.Parallel()
	b := setup(t)
	api := httpapi.New(httpapi.Config{Store: b.store})
	blocks := httpBlock.FindAllStringSubmatch(reference(t), -1)
	require.NotEmpty(t, blocks)
	require.Zero(t, len(blocks)%2, "a request without a response")
	for i := 0; i < len(blocks); i += 2 {
		request := parseExchange(blocks[i][1])
		want := parseExchange(blocks[i+1][1])
		method, path, _ := strings.Cut(request.first, " ")
		var headers []string
		for name := range request.header {
			headers = append(headers, name, request.header.Get(name))
		}
		got := call(t, api, method, path, request.body, headers...)
		require.Equal(t, want.first, fmt.Sprintf("%d %s", got.status, http.StatusText(got.status)), "%s: %s", request.first, got.text)
		for name := range want.header {
			require.Equal(t, want.header.Get(name), got.header.Get(name), request.first)
		}
		require.Equal(t, plain(want.body), plain(got.text), request.first)
	}
}

// plain masks volatile values and removes line breaks between fields.
func plain(body string) string {
	return volatile.ReplaceAllString(strings.ReplaceAll(strings.TrimSpace(body), "\n", ""), `"$1":"…"`)
}
