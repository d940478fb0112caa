package consumers

import (
	"errors"

	"github.com/ebbline/ebb/consumers/host"
)

func init() {
	host.ProgramOf = func(client any) (host.Program, error) { return client.(*Client).program() }
}

func (c *Client) program() (host.Program, error) {
	if c.err != nil {
		return host.Program{}, c.err
	}
	if len(c.handlers) == 0 {
		return host.Program{}, errors.New("consumers: no handlers are registered; call consumers.Add")
	}
	return host.Program{Handlers: &host.Handlers{ByName: c.handlers}, Settings: c.cfg.settings}, nil
}
