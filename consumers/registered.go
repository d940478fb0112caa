package consumers

import (
	"errors"
	"fmt"

	"github.com/ebbline/ebb/consumers/host"
)

func init() {
	host.HandlersOf = func(client any) (*host.Handlers, error) { return client.(*Client).registered() }
	host.ProgramOf = func(client any) (host.Program, error) { return client.(*Client).program() }
}

func (c *Client) registered() (*host.Handlers, error) {
	if c.err != nil {
		return nil, c.err
	}
	if len(c.handlers) == 0 {
		return nil, errors.New("consumers: no handlers are registered; call consumers.Add")
	}
	return &host.Handlers{ByName: c.handlers}, nil
}

func (c *Client) program() (host.Program, error) {
	handlers, err := c.registered()
	if err != nil {
		return host.Program{}, err
	}
	svc, err := c.cfg.service()
	if err != nil {
		return host.Program{}, fmt.Errorf("consumers: %w", err)
	}
	return host.Program{Handlers: handlers, Service: svc, Discover: c.cfg.discover}, nil
}
