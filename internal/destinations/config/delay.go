package config

import (
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/saga"
)

// delay parses the delay key: a duration, or the JSONPath of a time in the event.
func (p *fileParser) delay(n *yamlfile.Node) saga.Delay {
	switch {
	case n == nil:
		return saga.Delay{}
	case strings.HasPrefix(n.Text, "$"):
		return saga.Delay{Path: p.delayPath(n)}
	case n.Kind != yamlfile.Number && strings.IndexAny(n.Text, "-0123456789") != 0:
		p.Add(n.Pos, "delay must be a duration or the JSONPath of a time in the event, not "+yamlfile.Describe(n),
			"use a value such as 60s or $.deliverAt")
		return saga.Delay{}
	}
	return saga.Delay{Duration: p.Duration(n, "delay", 0, time.Millisecond, saga.MaxDelay)}
}

func (p *fileParser) delayPath(n *yamlfile.Node) string {
	path := p.path(n, "delay")
	if path.IsZero() {
		return ""
	}
	if steps, _ := path.Simple(); len(steps) == 0 {
		p.Add(n.Pos, "delay must select one value in the event", "use only member names and indexes, as in $.delivery.at")
	}
	return path.String()
}
