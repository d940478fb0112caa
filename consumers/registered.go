package consumers

import "github.com/ebbline/ebb/internal/destinations/gocall"

func init() {
	gocall.Registered = func(client any) (map[string]gocall.Handler, error) {
		c := client.(*Client)
		return c.handlers, c.err
	}
}
