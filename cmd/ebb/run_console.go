package main

import (
	"fmt"
	"io"
	"net/http"

	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/services"
	"github.com/ebbline/ebb/internal/store/service"
)

// consoleFlags holds the flags of a service that serves the console.
type consoleFlags struct {
	authFlags
	HTTP      string `help:"Listen address for the console and its API." default:"127.0.0.1:0" name:"http" env:"EBB_HTTP" placeholder:"HOST:PORT" holds:"listener"`
	PublicURL string `help:"URL to print once the console is ready, for when users reach it through a published port or a proxy." name:"public-url" placeholder:"URL" holds:"name"`
}

// printURLWhenReady makes the service print the console's public URL, if there is one.
func (f consoleFlags) printURLWhenReady(e *env) {
	if f.PublicURL == "" {
		return
	}
	e.onReady = func() {
		_ = printOne(e, map[string]string{"console": f.PublicURL}, func(w io.Writer, _ map[string]string) {
			fmt.Fprintln(w, "Console:", f.PublicURL)
		})
	}
}

type consoleCmd struct {
	connFlags
	serverFlags
	consoleFlags
	slotFlag
}

func (c *consoleCmd) Run(e *env) error {
	if err := c.resolveAddrs(true); err != nil {
		return err
	}
	gate, err := c.newGate(e, c.HTTP)
	if err != nil {
		return err
	}
	c.printURLWhenReady(e)
	limitMemory(0)
	svc := e.service("console", c.withSlot(c.connFlags), c.serverFlags)
	svc.API, err = svc.Listen(e.ctx, "http", c.HTTP)
	if err != nil {
		return err
	}
	defer svc.API.Close()
	return svc.Run(e.ctx, 8, func(g *lifecycle.Group, ops *lifecycle.Ops, s *service.Session) error {
		mux := http.NewServeMux()
		if err := services.AddConsole(mux, s, gate); err != nil {
			return err
		}
		svc.Serve(g, "http", svc.API, services.PublicHandler(gate, ops, mux))
		return nil
	})
}
