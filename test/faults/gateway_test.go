package faults

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/consumers"
	"github.com/ebbline/ebb/test/harness"
)

// call identifies the requests of one step.
type call struct {
	step      string // destination and direction
	reference string
}

// The steps of a booking.
const (
	chargeStep  = "payment do"
	refundStep  = "payment undo"
	voucherStep = "voucher do"
	emailStep   = "email do"
)

// treatment is what a gateway does with a request.
type treatment int

const (
	forward treatment = iota
	// throttle answers with status 429. The request has no effect, and Ebb knows that.
	throttle
	// drop closes the connection. The request has no effect, but Ebb cannot know that.
	drop
	// withhold lets the request take effect, and keeps back its response until the gateway is opened.
	withhold
)

// gateway stands between Ebb and the APIs, and can interfere with single calls. It replaces every idempotency key,
// so the ledger shows any request that is repeated.
type gateway struct {
	url    string
	apiURL string
	opened chan struct{}

	mu      sync.Mutex
	planned map[call]treatment
	applied map[call]treatment // to the latest request
}

func startGateway(t testing.TB, apiURL string) *gateway {
	g := &gateway{apiURL: apiURL, opened: make(chan struct{}), planned: map[call]treatment{}, applied: map[call]treatment{}}
	server := httptest.NewServer(g)
	t.Cleanup(server.Close)
	g.url = server.URL
	return g
}

var referencePattern = regexp.MustCompile(`bk-\d+`)

func callOf(r *http.Request, body []byte) call {
	steps := map[string]string{"charges": chargeStep, "refund": refundStep, "vouchers": voucherStep, "emails": emailStep}
	return call{step: steps[path.Base(r.URL.Path)], reference: referencePattern.FindString(r.URL.Path + string(body))}
}

func (g *gateway) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		panic(http.ErrAbortHandler) // the caller died while sending
	}
	c := callOf(r, body)
	g.mu.Lock()
	planned := g.planned[c]
	g.mu.Unlock()
	switch planned {
	case throttle:
		g.noteApplied(c, throttle)
		w.WriteHeader(http.StatusTooManyRequests)
		return
	case drop:
		g.noteApplied(c, drop)
		panic(http.ErrAbortHandler)
	}

	status, err := post(context.WithoutCancel(r.Context()), g.apiURL+r.URL.Path, body)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	g.noteApplied(c, planned)
	if planned == withhold {
		select {
		case <-g.opened:
		case <-r.Context().Done():
		}
	}
	respond(w, status, c.reference)
}

// post sends a request with a new idempotency key, and returns the status of the response.
func post(ctx context.Context, url string, body []byte) (status int, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return 0, err
	}
	request.Header.Set("Idempotency-Key", rand.Text())
	request.Close = true // the client would repeat a request that fails on a reused connection
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, err
	}
	return response.StatusCode, response.Body.Close()
}

func (g *gateway) noteApplied(c call, applied treatment) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.applied[c] = applied
}

// plan sets the treatment of a call's further requests.
func (g *gateway) plan(c call, planned treatment) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.planned[c] = planned
}

// untreated objects until each planned treatment has been applied to a request.
func (g *gateway) untreated() string {
	g.mu.Lock()
	defer g.mu.Unlock()
	for c, planned := range g.planned {
		if g.applied[c] != planned {
			return fmt.Sprintf("no request for %s of %s", c.step, c.reference)
		}
	}
	return ""
}

// open sends the withheld responses, and forwards all further requests. Call it at most once.
func (g *gateway) open() {
	g.mu.Lock()
	defer g.mu.Unlock()
	clear(g.planned)
	close(g.opened)
}

// emailURLVariable makes the test binary serve the email destination, with requests to the given URL.
const emailURLVariable = "FAULTS_EMAIL_URL"

const emailHandlerFile = `destination: email
aggregate: booking
on: [booking.placed]
handler: go
timeout: 30s
`

// startEmailHandler adds the email destination, and serves it with a Go handler in a process of its own.
func (in *installation) startEmailHandler(apiURL string) {
	require.NoError(in.t, os.WriteFile(filepath.Join(in.dir, "consumers", "email.yaml"), []byte(emailHandlerFile), 0o644))
	in.ebb.Run(0, "apply")
	in.hotel.emails = true
	harness.StartProgram(in.t, os.Args[0], nil, emailURLVariable+"="+apiURL+"/emails",
		"EBB_DSN="+in.own.dsn, "EBB_BROKERS="+in.kafkaProxy.Addr(), "EBB_REGISTRY_URL=http://"+in.registryProxy.Addr())
}

func serveEmails(url string) error {
	client := consumers.NewClient(consumers.Config{PoolSize: 4})
	consumers.Add(client, "email", emailHandler{url: url})
	return client.Run(context.Background())
}

type emailHandler struct{ url string }

// email is the output of an emailHandler. It has the shape of successBody, which the operator pastes.
type email struct {
	ID string `json:"id"`
}

func (h emailHandler) Do(ctx context.Context, c consumers.Call[apiRequest]) (email, error) {
	body, err := json.Marshal(c.Input)
	if err != nil {
		return email{}, err
	}
	status, err := post(ctx, h.url, body)
	if err != nil {
		return email{}, err
	}
	if status != http.StatusOK {
		return email{}, fmt.Errorf("send email: status %d", status)
	}
	return email{ID: c.Input.Reference}, nil
}

// Undo does nothing, because an email cannot be taken back.
func (emailHandler) Undo(context.Context, consumers.Call[apiRequest], email) error { return nil }
