package services

import (
	"log/slog"
	"net/http"
	"time"

	"github.com/ebbline/ebb/console/signin"
	"github.com/ebbline/ebb/embedded/simulator"
	"github.com/ebbline/ebb/producer/orderpages"
)

// OrderPages returns the sample's web pages, to be mounted at [orderpages.Path] behind a
// [signin.Gate]. Either URL may be empty.
func OrderPages(orders orderpages.Store, consoleURL, simulatorURL string, log *slog.Logger) (http.Handler, error) {
	cfg := orderpages.Config{Store: orders, ConsoleURL: consoleURL, Authorize: authorizeOrderPages, Logger: log}
	if simulatorURL != "" {
		cfg.Simulator = simulator.NewClient(simulatorURL, &http.Client{Timeout: 10 * time.Second})
	}
	return orderpages.New(cfg)
}

// orderPageRoles holds the minimum role for each permission of the sample's pages.
var orderPageRoles = map[orderpages.Permission]signin.Role{
	orderpages.View:            signin.Viewer,
	orderpages.ChangeOrders:    signin.Operator,
	orderpages.ChangeSimulator: signin.Admin,
}

func authorizeOrderPages(r *http.Request, p orderpages.Permission) (user string, err error) {
	return signin.UserOf(r.Context()).Name, signin.Require(r.Context(), orderPageRoles[p])
}
