//go:build browser

package browser

import (
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/fakeapi"
)

func TestDelay_SendsASleepingCallNow(t *testing.T) {
	t.Parallel()
	var badges atomic.Int64
	api := &fakeapi.API{Handler: func(r fakeapi.Request) fakeapi.Response {
		if r.Path == "/badge/accounts" {
			badges.Add(1)
		}
		return fakeapi.JSON(http.StatusOK, "{}")
	}}
	h := startEmployer(t, api, map[string]string{
		"directory": "on: hired",
		"badge":     "on: hired\nafter: directory\ndelay: 14d",
		"training":  "on: hired\nafter: badge",
	})
	h.hireThree("hired")
	h.await("ebb.sagas WHERE aggregate_id = 'E-101' AND asleep")

	b := openTab(t, h.API())
	b.open("/aggregates/employee/E-101")
	b.waitText("h1 .pill", "Waiting")
	b.waitText("#why", "Ebb calls badge at")
	b.checkPage("sleeping")
	b.expand("Actions")
	b.click(".options button") // the first action
	b.waitText("main", "is sent without its delay")
	require.Zero(t, badges.Load())
	b.fill("#confirm [name=reason]", "starts early")
	b.click("#start")
	b.waitText("h1 .pill", "Completed")
	require.EqualValues(t, 1, badges.Load())
}
