package faults

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/consumers"
	"github.com/ebbline/ebb/test/fakeapi"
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

var stepRoutes = map[string]string{
	chargeStep: "POST /charges", refundStep: "POST /charges/*/refund", voucherStep: "POST /vouchers", emailStep: "POST /emails",
}

// throttle keeps a request from taking effect, and lets Ebb know that.
var throttle = fakeapi.Respond(fakeapi.Response{Status: http.StatusTooManyRequests})

// gateway interferes with single calls to the API. It makes the API ignore idempotency keys, so the
// ledger shows any request that is repeated.
type gateway struct {
	*api
	opened chan struct{}
}

func startGateway(a *api) *gateway {
	a.ignoresKeys.Store(true)
	return &gateway{api: a, opened: make(chan struct{})}
}

// plan applies a fault to a call's further requests.
func (g *gateway) plan(c call, planned fakeapi.Fault) {
	g.Inject(c.reference, stepRoutes[c.step], planned)
}

// withhold lets a request take effect, and keeps back its response until the gateway is opened.
func (g *gateway) withhold() fakeapi.Fault { return fakeapi.HoldResponse(g.opened) }

// untreated objects until each planned fault has been applied to a request.
func (g *gateway) untreated() string { return strings.Join(g.Unapplied(), "\n") }

// open sends the withheld responses, and forwards all further requests. Call it at most once.
func (g *gateway) open() {
	g.Heal("")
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
	in.declareEmailHandler()
	in.ebb.Run(0, "apply")
	in.launchEmailHandler(apiURL, in.own.dsn)
}

// declareEmailHandler writes the file of the email destination for a Go handler. Later bookings need an email.
func (in *installation) declareEmailHandler() {
	require.NoError(in.t, os.WriteFile(filepath.Join(in.dir, "consumers", "email.yaml"), []byte(emailHandlerFile), 0o644))
	in.hotel.emails = true
}

// launchEmailHandler starts the handler's process, which connects to Ebb's database with dsn.
func (in *installation) launchEmailHandler(apiURL, dsn string) *harness.Process {
	return harness.StartProgram(in.t, os.Args[0], nil, emailURLVariable+"="+apiURL+"/emails",
		"EBB_DSN="+dsn, "EBB_BROKERS="+in.kafkaProxy.Addr(), "EBB_REGISTRY_URL=http://"+in.registryProxy.Addr())
}

func serveEmails(url string) error {
	client := consumers.NewClient(consumers.Config{PoolSize: 4})
	consumers.Add(client, "email", emailHandler{url: url})
	return client.Run(context.Background())
}

type emailHandler struct{ url string }

// receipt is the output of a Go handler. It has the shape of successBody, which the operator pastes.
type receipt struct {
	ID string `json:"id"`
}

func (h emailHandler) Do(ctx context.Context, c consumers.Call[apiRequest]) (receipt, error) {
	return receipt{ID: c.Input.Reference}, post(ctx, h.url, "", c)
}

// statusPanic is the response that makes a Go handler panic.
const statusPanic = http.StatusTeapot

// post sends the input of a handler's call to the API. Without a key, the API applies a repeat again.
func post[In any](ctx context.Context, url, key string, c consumers.Call[In]) error {
	body, err := json.Marshal(c.Input)
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("X-Aggregate-Id", c.Event.AggregateID)
	request.Header.Set("Idempotency-Key", key)
	request.Close = true // the client would repeat a request that fails on a reused connection
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode == statusPanic {
		panic("unexpected teapot")
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("status %d", response.StatusCode)
	}
	return nil
}

// Undo does nothing, because an email cannot be taken back.
func (emailHandler) Undo(context.Context, consumers.Call[apiRequest], receipt) error { return nil }
