package render

import (
	"bytes"
	"slices"
	"strings"

	"github.com/ebbline/ebb/consumers/config"
)

// Mask replaces a redacted value.
const Mask = "***"

// Redact returns a copy of a JSON body in which Mask replaces the values selected by paths and any
// other value that contains one of texts. All other bytes are unchanged. It also returns the
// selected values as strings. A body that is not valid JSON is replaced entirely by the
// mask, unless it is empty.
func Redact(body []byte, paths []config.Path, texts []string) (masked []byte, found []string) {
	if len(body) == 0 {
		return body, nil
	}
	root := parseDocument(body)
	if root == nil {
		return []byte(`"` + Mask + `"`), nil
	}
	nodes := root.selected(paths)
	for _, n := range nodes {
		found = n.leaves(found)
	}
	nodes = root.containing(texts, nodes)
	return maskNodes(body, nodes), found
}

// Selected returns the values that Redact would select, or nil if body is not JSON.
func Selected(body []byte, paths []config.Path) (found []string) {
	if len(paths) == 0 {
		return nil
	}
	if root := parseDocument(body); root != nil {
		for _, n := range root.selected(paths) {
			found = n.leaves(found)
		}
	}
	return found
}

func (n *node) selected(paths []config.Path) (out []*node) {
	for _, path := range paths {
		out = append(out, n.all(path)...)
	}
	return out
}

// leaves appends all strings and numbers under n.
func (n *node) leaves(out []string) []string {
	switch n.kind {
	case kindNumber:
		return append(out, string(n.raw))
	case kindText:
		return append(out, unquote(n.raw))
	}
	for i := range n.members {
		out = n.members[i].value.leaves(out)
	}
	for i := range n.items {
		out = n.items[i].leaves(out)
	}
	return out
}

// containing appends the string and number nodes that contain one of texts.
func (n *node) containing(texts []string, out []*node) []*node {
	switch n.kind {
	case kindNumber, kindText:
		value := string(n.raw)
		if n.kind == kindText {
			value = unquote(n.raw)
		}
		if slices.ContainsFunc(texts, func(t string) bool { return strings.Contains(value, t) }) {
			return append(out, n)
		}
	}
	for i := range n.members {
		out = n.members[i].value.containing(texts, out)
	}
	for i := range n.items {
		out = n.items[i].containing(texts, out)
	}
	return out
}

// maskNodes replaces each node with Mask, skipping nested nodes.
func maskNodes(body []byte, nodes []*node) []byte {
	slices.SortFunc(nodes, func(a, b *node) int {
		if a.at != b.at {
			return a.at - b.at
		}
		return len(b.raw) - len(a.raw)
	})
	var out bytes.Buffer
	end := 0
	for _, n := range nodes {
		if n.at < end {
			continue
		}
		out.Write(body[end:n.at])
		out.WriteString(`"` + Mask + `"`)
		end = n.at + len(n.raw)
	}
	out.Write(body[end:])
	return out.Bytes()
}

func isMask(n *node) bool { return n.kind == kindText && string(n.raw) == `"`+Mask+`"` }
