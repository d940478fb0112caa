package apierror

import "strings"

// The marks around a quoted message. No name starts with one.
const (
	OpeningQuote = "“"
	closingQuote = "”"
)

// maxQuoteLength is the number of characters of a message that a headline quotes.
const maxQuoteLength = 120

// OfHandler returns the name of a Go handler's error, which is the code that the handler gave it. If that is no
// valid name, it returns the message in quotation marks instead, or "" if the message is empty. orderData is as for
// InResponse.
func OfHandler(handlerCode, message string, orderData ...[]byte) string {
	if name := asCode(handlerCode); name != "" && valuesOf(orderData).unlessQuoted(name) != "" {
		return name
	}
	line := []rune(strings.Join(strings.Fields(message), " "))
	if len(line) == 0 {
		return ""
	}
	if len(line) > maxQuoteLength {
		line = append(line[:maxQuoteLength], '…')
	}
	return OpeningQuote + string(line) + closingQuote
}

// IsQuote reports whether a result of OfHandler is a message. It may differ for every order, so nothing is grouped by it.
func IsQuote(name string) bool { return strings.HasPrefix(name, OpeningQuote) }
