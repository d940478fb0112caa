package render

import (
	"errors"
	"fmt"
	"strings"
	"unicode"

	"github.com/ebbline/ebb/internal/destinations/config"
)

// maxURL is the request line limit of common servers.
const maxURL = 8000

// url renders the path and query. The literal parts of the url key are not escaped.
func (r *renderer) url(u config.URL) (string, error) {
	target, err := r.expandRequired(u.Path, escapeURLValue)
	if err != nil {
		return "", within("url", err)
	}
	query, err := r.expandRequired(u.Query, escapeURLValue)
	if err != nil {
		return "", within("url", err)
	}
	for _, param := range u.Params {
		value, present, err := r.expand(param.Value, checkURLValue)
		if err != nil {
			return "", within("query."+param.Name, err)
		}
		if present && query != "" {
			query += "&"
		}
		if present {
			query += config.EscapeURL(param.Name) + "=" + config.EscapeURL(value)
		}
	}
	if u.HasQuery || query != "" {
		target += "?" + query
	}
	if len(target) > maxURL {
		return "", within("url", fmt.Errorf("the rendered URL is longer than %d bytes", maxURL))
	}
	return target, nil
}

func escapeURLValue(value string) (string, error) {
	value, err := checkURLValue(value)
	return config.EscapeURL(value), err
}

func checkURLValue(value string) (string, error) {
	switch {
	case len(value) > maxURL:
		return "", fmt.Errorf("value is longer than %d bytes", maxURL)
	case strings.TrimSpace(value) == "":
		return "", errors.New("value is blank")
	case strings.ContainsFunc(value, unicode.IsControl):
		return "", errors.New("value has a control character")
	case hasDotSegment(value):
		return "", errors.New("value has a . or .. segment")
	}
	return value, nil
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
