// Package apierror finds the name that an API gives to an error, such as "card_declined".
//
// Steps are grouped by that name and headlines show it, so it must be the same for every order with the
// same problem, and must not disclose personal data. Text that quotes a value of the order is never a name.
// Nor is text that looks like it has a value from elsewhere, such as an ID that the API has generated.
//
// The error of a Go handler has a name only if the handler gives it a code. Ebb does not search a message for one. It
// quotes the message, and groups all errors without a code together.
package apierror

import (
	"bytes"
	"cmp"
	"encoding/json"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"
)

// maxBodySize limits the work for a response. Errors are much smaller.
const maxBodySize = 64 << 10

// The fields in which APIs commonly name an error, the most specific first.
var (
	codeFields = []string{
		"code", "error_code", "errorCode", "error", "errors", "details", "issue", "reason", "failure_code", "failure_reason",
	}
	messageFields = []string{"error", "errors", "title", "message", "detail", "error_description", "failure_message", "failure_reason"}
	statusFields  = []string{"error", "status"}
)

var (
	code = regexp.MustCompile(`^[A-Za-z0-9][\w./-]{0,63}$`)
	// generatedID matches a UUID, a hash or a long serial number.
	generatedID = regexp.MustCompile(`(?i)[0-9a-f]{8}`)
	// message matches plain words. Values tend to come with digits, quotes, colons or an at sign.
	message = regexp.MustCompile(`^\pL[\pL _,.'-]*$`)
)

// maxMessageLength is in characters. As a repeat count in the pattern, it would add 20 ms to the start of every command.
const maxMessageLength = 80

// InResponse returns the name of the error in a JSON or XML response: a code, or else a message in plain words,
// or else the standard text of the status. The result is never empty. The body must already be masked.
// orderData holds the documents whose values the API may quote, such as the event and the request.
func InResponse(status int, body []byte, orderData ...[]byte) string {
	return cmp.Or(valuesOf(orderData).nameIn(status, body), Unnamed(status))
}

// nameIn returns the name of the error in a body, or "". A code that only repeats the status is no name.
func (values orderValues) nameIn(status int, body []byte) string {
	document := decode(body)
	search := func(fields []string, accept func(any) string) string {
		return find(document, fields, func(value any) string { return values.unlessQuoted(accept(value)) })
	}
	asNumber := func(value any) string {
		number, _ := value.(json.Number)
		if number.String() == strconv.Itoa(status) {
			return ""
		}
		return asCode(number.String())
	}
	return cmp.Or(search(codeFields, asCode), search(messageFields, asMessage), search(codeFields, asNumber), search(statusFields, asCode))
}

// Unnamed returns the result of InResponse for a response that names no error.
func Unnamed(status int) string { return cmp.Or(http.StatusText(status), "Error") }

// decode returns a body as a JSON object or array, or nil.
func decode(body []byte) any {
	if len(body) > maxBodySize {
		return nil
	}
	document := decodeJSON(body)
	if document == nil {
		document = decodeXML(body)
	}
	if _, isText := document.(string); isText { // only a field says that its value is an error
		return nil
	}
	return document
}

// decodeJSON returns a JSON value with exact numbers, or nil.
func decodeJSON(text []byte) any {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	var document any
	if err := decoder.Decode(&document); err != nil {
		return nil
	}
	return document
}

// find descends through the fields and the first elements of arrays, and returns the first name that
// accept yields.
func find(value any, fields []string, accept func(any) string) string {
	switch v := value.(type) {
	case []any:
		if len(v) > 0 {
			return find(v[0], fields, accept)
		}
	case map[string]any:
		for _, field := range fields {
			if name := find(v[field], fields, accept); name != "" {
				return name
			}
		}
	}
	return accept(value)
}

func asCode(value any) string {
	text, _ := value.(string)
	if !code.MatchString(text) || generatedID.MatchString(text) {
		return ""
	}
	return text
}

func asMessage(value any) string {
	text, _ := value.(string)
	if utf8.RuneCountInString(text) > maxMessageLength || !message.MatchString(text) {
		return ""
	}
	return strings.TrimRight(text, ". ")
}
