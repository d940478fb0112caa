package render

import (
	"fmt"
	"strings"
	"unicode"

	"github.com/ebbline/ebb/consumers/config"
)

// maxURL is the request line limit of common servers.
const maxURL = 8000

// url renders the path and query. Literal parts are not escaped.
func (s *sources) url(u config.URL) (string, *renderError) {
	path, reason := s.encode(u.Path)
	if reason != "" {
		return "", &renderError{"url", reason}
	}
	query, reason := s.encode(u.Query)
	if reason != "" {
		return "", &renderError{"url", reason}
	}
	if len(path)+len(query) > maxURL {
		return "", &renderError{"url", fmt.Sprintf("the rendered URL is longer than %d bytes", maxURL)}
	}
	if u.HasQuery {
		return path + "?" + query, nil
	}
	return path, nil
}

func (s *sources) encode(t config.Template) (text, reason string) {
	var b strings.Builder
	for _, part := range t.Parts {
		if part.Ref == nil {
			b.WriteString(part.Literal)
			continue
		}
		value, reason := s.text(part.Ref)
		if reason == "" {
			reason = urlProblem(part.Ref.Name, value)
		}
		if reason != "" {
			return "", reason
		}
		b.WriteString(config.EscapeURL(value))
	}
	return b.String(), ""
}

func urlProblem(name, value string) string {
	switch {
	case strings.TrimSpace(value) == "":
		return fmt.Sprintf("placeholder {%s}: value is blank", name)
	case strings.ContainsFunc(value, unicode.IsControl):
		return fmt.Sprintf("placeholder {%s}: value has a control character", name)
	case hasDotSegment(value):
		return fmt.Sprintf("placeholder {%s}: value has a . or .. segment", name)
	}
	return ""
}

// encodedSeparators decodes dots and path separators.
var encodedSeparators = strings.NewReplacer("%2e", ".", "%2E", ".", "%2f", "/", "%2F", "/", "%5c", "/", "%5C", "/", `\`, "/")

// hasDotSegment reports whether a value has a "." or ".." segment, even under several layers of
// percent-encoding, because some servers decode twice.
func hasDotSegment(value string) bool {
	for strings.Contains(value, "%25") {
		value = strings.ReplaceAll(value, "%25", "%")
	}
	for segment := range strings.SplitSeq(encodedSeparators.Replace(value), "/") {
		if segment == "." || segment == ".." {
			return true
		}
	}
	return false
}
