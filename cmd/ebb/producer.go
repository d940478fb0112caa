package main

import (
	"net/http"

	"github.com/ebbline/ebb/cmd/internal/services"
	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/saga/service"
)

type producerCmd struct {
	where
	served
	publishing
	access
	HTTP string `help:"Listen address for the order API." default:"127.0.0.1:0" name:"http" env:"EBB_HTTP" placeholder:"HOST:PORT"`
}

func (c *producerCmd) Run(e *env) error {
	if err := c.fill(true, true); err != nil {
		return err
	}
	gate, err := c.gate(e, c.HTTP)
	if err != nil {
		return err
	}
	w := c.on(c.where)
	w.lenient = true // accept orders while Kafka is unreachable
	return e.role("producer", w, c.served, 20, func(g *lifecycle.Group, ops *lifecycle.Ops, s *service.Session) error {
		mux := http.NewServeMux()
		if _, err := services.AddProducer(g, ops, mux, s, e.log); err != nil {
			return err
		}
		return c.listen(e, g, "http", c.HTTP, services.PublicHandler(s, gate, ops, mux))
	})
}
