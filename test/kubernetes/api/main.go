// Command api is the external system of the Kubernetes test. It records every call that has an
// effect, and deduplicates none, so its ledger shows a call that was sent twice.
package main

import (
	"log"
	"net/http"
	"time"

	"github.com/ebbline/ebb/test/fakeapi"
)

// latency keeps calls in flight while pods are stopped.
const latency = 300 * time.Millisecond

type api struct {
	ledger  fakeapi.Ledger  // the actions, by order
	results fakeapi.Results // by Idempotency-Key
}

type call struct {
	Order  string `json:"order"`
	Reject bool   `json:"reject"`
}

func (a *api) act(r fakeapi.Request) fakeapi.Response {
	if r.Header.Get("Authorization") != "Bearer api-key" {
		return fakeapi.Response{Status: http.StatusUnauthorized, Body: "wrong key"}
	}
	response := fakeapi.JSON(http.StatusOK, `{"status": "rejected"}`)
	if c := fakeapi.DecodeJSON[call](r); !c.Reject {
		a.ledger.Add(c.Order, r.Segment(1))
		response.Body = `{"status": "done"}`
	}
	a.results.Store(r.Key, response)
	response.Latency = latency
	return response
}

func (a *api) lookUp(r fakeapi.Request) fakeapi.Response {
	if response, found := a.results.Lookup(r.Segment(1)); found {
		return response
	}
	return fakeapi.JSON(http.StatusOK, `{"status": "missing"}`)
}

func (a *api) list(fakeapi.Request) fakeapi.Response { return fakeapi.EncodeJSON(a.ledger.Accounts()) }

func main() {
	var a api
	routes := fakeapi.Routes{"POST /actions/*": a.act, "GET /calls/*": a.lookUp, "GET /ledger": a.list}
	server := &http.Server{Addr: ":9000", Handler: &fakeapi.API{Handler: routes.Serve}, ReadHeaderTimeout: time.Minute}
	log.Fatal(server.ListenAndServe())
}
