package gocall

import (
	"regexp"
	"strings"
)

const (
	// omitted replaces a part of a URL that cannot be told apart from a secret.
	omitted = "..."
	// punctuation belongs to the sentence if it ends a URL that has no quotes.
	punctuation = ".,:;)]}>'\"`"

	// schemePattern also matches slashes that JSON has escaped, as in https:\/\/.
	schemePattern = `[\w+.:-]*:\\*/\\*/`
	hostPattern   = `(?:\[[\w:.%]+\]|[\pL\d_-]+(?:\.[\pL\d_-]+)*)(?::\d+)?`
)

var (
	// urlStart matches a scheme. Its group is the opening quote, if there is one, with any backslashes that escape it.
	urlStart = regexp.MustCompile(`(\\*")?` + schemePattern)
	// authority matches what follows a scheme. Its group is the host, with the port.
	authority = regexp.MustCompile(`^(?:[^/?#\\;]*@)?(` + hostPattern + `)(?:[/?#\\,;]|[` + regexp.QuoteMeta(punctuation) + `]*$)`)

	// urlError matches a URL as the errors of net/http quote it: after a capitalized method, or after what could not
	// be parsed. Its group is the URL. The quotes are escaped if the message has itself been quoted.
	urlError  = regexp.MustCompile(`\b(?:[A-Z][a-z]+|parse|Location header) \\*"(.*?)\\*": `)
	hasScheme = regexp.MustCompile(`^` + schemePattern)
	// invalidPort matches what url.Parse says about a password that contains a slash. It quotes half of that password.
	invalidPort = regexp.MustCompile(`invalid port \\*".*?" after host`)
)

// reduceURLs reduces every URL in a message to its scheme and host, because any other part may hold a credential:
//
//	Post "https://ada:pw@api.example.com/bot123/send?key=k": EOF
//	Post "https://api.example.com": EOF
//
// A URL starts with a scheme and "://". It ends at its closing double quote, or else at the next white space.
//
// It works on the text, because wrapping an error with %v loses its type. It has no patterns for
// keys and tokens, because no list is complete, and a user could not tell what it covers.
func reduceURLs(message string) string {
	message = omitMalformedURLs(message)
	var reduced strings.Builder
	for {
		match := urlStart.FindStringSubmatch(message)
		if match == nil {
			return reduced.String() + message
		}
		before, after, _ := strings.Cut(message, match[0])
		address := addressAt(after, match[1])
		reduced.WriteString(before + match[0] + reduceAddress(address))
		message = after[len(address):]
	}
}

// omitMalformedURLs removes what the standard library quotes from a URL that has no scheme or cannot be parsed. For
// example, if a base URL is not set, net/http says: Post "/charges?key=k": unsupported protocol scheme "".
func omitMalformedURLs(message string) string {
	message = invalidPort.ReplaceAllString(message, "invalid port after host")
	return urlError.ReplaceAllStringFunc(message, func(text string) string {
		url := urlError.FindStringSubmatch(text)[1]
		if hasScheme.MatchString(url) || !strings.ContainsAny(url, "/?#@") {
			return text
		}
		return strings.Replace(text, url, omitted, 1)
	})
}

// addressAt returns the rest of a URL, given the text that follows its scheme. quote is its opening quote, or "".
func addressAt(text, quote string) string {
	if quote != "" {
		for end := range len(text) {
			if strings.HasPrefix(text[end:], quote) && !strings.HasSuffix(text[:end], `\`) {
				return text[:end]
			}
		}
	}
	end := strings.IndexAny(text, " \t\r\n")
	if end < 0 {
		return text
	}
	return text[:end]
}

// reduceAddress reduces what follows a scheme to the host. It keeps any punctuation at the end.
func reduceAddress(address string) string {
	match := authority.FindStringSubmatchIndex(address)
	if match == nil {
		return omitted + trailingPunctuation(address)
	}
	host := address[match[2]:match[3]]
	rest := address[match[3]:]
	// In "ada:12/34@db", what looks like a host and a port is a user and half of a password.
	if strings.Contains(address[:match[3]], ":") && strings.Contains(rest, "@") {
		host = omitted
	}
	return host + trailingPunctuation(rest)
}

func trailingPunctuation(text string) string { return text[len(strings.TrimRight(text, punctuation)):] }
