package yamlfile

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// PosIn returns the position in the file of a byte of a scalar's text. YAML changes only whitespace
// and escapes when it reads a scalar, so the other characters can be counted off in the source.
func (r *Reader) PosIn(n *Node, offset int) Pos {
	before := 0
	for _, c := range n.Text[:min(offset, len(n.Text))] {
		if !unicode.IsSpace(c) {
			before++
		}
	}
	if n.Pos.Line > len(r.lines) {
		return n.Pos
	}
	pos := n.Pos
	line := r.lines[n.Pos.Line-1]
	for i := 1; i < pos.Column && line != ""; i++ {
		_, size := utf8.DecodeRuneInString(line)
		line = line[size:]
	}
	style, _ := utf8.DecodeRuneInString(line)
	switch style {
	case '"', '\'':
		line = line[1:]
		pos.Column++
	case '|', '>':
		line = ""
	}
	atEnd := strings.TrimSpace(n.Text[min(offset, len(n.Text)):]) == ""
	for before > 0 || !atEnd {
		if line == "" {
			pos.Line++
			if pos.Line > len(r.lines) {
				return n.Pos
			}
			line = r.lines[pos.Line-1]
			pos.Column = 1
			continue
		}
		c, size := nextRune(line, style)
		if !unicode.IsSpace(c) {
			before--
			if before < 0 {
				break
			}
		}
		pos.Column += utf8.RuneCountInString(line[:size])
		line = line[size:]
	}
	return pos
}

// nextRune decodes the first character of a line within a scalar that began with style.
func nextRune(line string, style rune) (c rune, size int) {
	switch {
	case style == '\'' && strings.HasPrefix(line, "''"):
		return '\'', 2
	case style == '"' && line[0] == '\\':
		if c, _, rest, err := strconv.UnquoteChar(line, '"'); err == nil {
			return c, len(line) - len(rest)
		}
		if strings.TrimSpace(line) == `\` { // an escaped line break
			return ' ', len(line)
		}
		c, size = utf8.DecodeRuneInString(line[1:])
		return c, size + 1
	}
	return utf8.DecodeRuneInString(line)
}
