package main

import (
	"net/http"

	"github.com/ebbline/ebb/cmd/internal/services"
	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/saga/service"
)

type producerCmd struct {
	connFlags
	serverFlags
	schemaCacheFlag
	authFlags
	HTTP string `help:"Listen address for the order API." default:"127.0.0.1:0" name:"http" env:"EBB_HTTP" placeholder:"HOST:PORT"`
}

func (c *producerCmd) Run(e *env) error {
	if err := c.resolveAddrs(true, true); err != nil {
		return err
	}
	gate, err := c.newGate(e, c.HTTP)
	if err != nil {
		return err
	}
	w := c.withSchemaFile(c.connFlags)
	w.lenient = true // accept orders while Kafka is unreachable
	return e.runWithSession("producer", w, c.serverFlags, 20, func(g *lifecycle.Group, ops *lifecycle.Ops, s *service.Session) error {
		mux := http.NewServeMux()
		if _, err := services.AddProducer(g, ops, mux, s, e.log); err != nil {
			return err
		}
		return c.listen(e, g, "http", c.HTTP, services.PublicHandler(s, gate, ops, mux))
	})
}
