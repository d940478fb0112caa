package config

import (
	"regexp"

	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/wording"
)

// labelPattern keeps a label short enough for a button, and free of punctuation that would break a sentence.
var labelPattern = regexp.MustCompile(`^\pL[\pL -]{0,29}$`)

// labels parses the words for the destination's calls.
func (p *fileParser) labels(n *yamlfile.Node) {
	m := p.Fields(n, "labels", "do", "undo", "effect")
	p.spec.Labels = wording.Labels{
		Do:     p.label(m.Get("do"), "labels.do"),
		Undo:   p.label(m.Get("undo"), "labels.undo"),
		Effect: p.label(m.Get("effect"), "labels.effect"),
	}
}

func (p *fileParser) label(n *yamlfile.Node, keyPath string) string {
	text, ok := p.Text(n, keyPath)
	if ok && !labelPattern.MatchString(text) {
		p.Add(n.Pos, keyPath+" must be up to 30 letters, spaces and hyphens", "example: labels: { do: charge, undo: refund, effect: charged }")
	}
	return text
}
