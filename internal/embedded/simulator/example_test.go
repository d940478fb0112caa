package simulator_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"

	"github.com/ebbline/ebb/internal/embedded/simulator"
)

// This example retries a charge under the same key after its response is lost. The card is charged
// once, and [simulator.Check] finds no violation.
func Example() {
	dir, err := os.MkdirTemp("", "sim")
	if err != nil {
		panic(err)
	}
	defer func() { _ = os.RemoveAll(dir) }()

	s, err := simulator.Open(simulator.Config{
		LedgerPath: filepath.Join(dir, "ledger"),
		Settings:   simulator.Quiet(),
	})
	if err != nil {
		panic(err)
	}
	defer func() { _ = s.Close() }()
	s.AddFaults(simulator.Fault{Destination: simulator.Billing, Attempt: 1, Action: simulator.DropResponse})
	server := httptest.NewServer(s.Handler())
	defer server.Close()

	charge := func() {
		req, _ := http.NewRequest(http.MethodPost, server.URL+"/api/billing", strings.NewReader(`{"amount":10.50,"currency":"USD"}`))
		req.Header["Idempotency-key"] = []string{"e-1:billing:do"} // non-canonical, so net/http does not retry
		req.Header.Set("X-Aggregate-Id", "7")
		resp, err := server.Client().Do(req)
		if err != nil {
			fmt.Println("no response")
			return
		}
		_ = resp.Body.Close()
		fmt.Println(resp.StatusCode, "replayed:", resp.Header.Get("Idempotent-Replayed"))
	}
	charge()
	charge()

	effects := s.Effects(simulator.Filter{Aggregate: "7"})
	for _, e := range effects {
		fmt.Println(e.Kind, e.Resource, e.Amount, e.Currency)
	}
	fmt.Println("violations:", len(simulator.Check(effects)))
	// Output:
	// no response
	// 200 replayed: true
	// charge CHARGE-7-1 10.50 USD
	// violations: 0
}
