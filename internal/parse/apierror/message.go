package apierror

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// omission stands for the values that a name leaves out.
const omission = "…"

// minPhraseWords is the number of plain words that make a reason of a part that also has values. Shorter ones, such as
// "refund order 7", tend to name the operation.
const minPhraseWords = 3

var (
	// statusInMessage matches the ways in which clients report an HTTP error, such as StatusCode: 503 and "status":503.
	statusInMessage = regexp.MustCompile(`(?i)\b(?:status[ _]?code|status|http)[ :="]+([45]\d\d)\b`)
	// chainSeparator matches what separates the errors of a chain. A line break after a colon does not end the chain.
	chainSeparator = regexp.MustCompile(`:\s+`)
	// aside matches text in parentheses, such as a request ID.
	aside = regexp.MustCompile(` \([^()]*\)`)
	// plainWord matches a word with its punctuation.
	plainWord = regexp.MustCompile(`^\pL+(?:['_-]\pL+)*[.,;]?$`)
	// token matches a word, or text in double quotes.
	token = regexp.MustCompile(`"[^"]*"\S*|\S+`)
)

// InMessage returns the name of the error in the message of a Go error, or "". orderData is as for InResponse.
// The first of these rules that finds a name applies:
//
//	the last part, if it is plain words  charge order 7: card declined         card declined
//	a response that the message quotes   refund: 409 {"code":"no_funds"}       no_funds
//	an HTTP status, with a later phrase  could not create a charge: HTTP 503   status 503
//	the last phrase, without its values  balance too low for order 7: E12      balance too low for order …
//
// Of joined errors, which have a line each, the first is named.
func InMessage(text string, orderData ...[]byte) string {
	values := valuesOf(orderData)
	line, _, _ := strings.Cut(chainSeparator.ReplaceAllString(strings.TrimSpace(text), ": "), "\n")
	parts := strings.Split(aside.ReplaceAllString(line, ""), ": ")
	if name := values.unlessQuoted(asMessage(parts[len(parts)-1])); name != "" {
		return name
	}
	if start := strings.Index(text, "{"); start >= 0 {
		if name := values.nameIn(0, []byte(text[start:])); name != "" {
			return name
		}
	}
	status := statusInMessage.FindStringSubmatchIndex(line)
	if status == nil {
		return values.lastPhrase(line)
	}
	return strings.TrimSpace("status " + line[status[2]:status[3]] + " " + values.lastPhrase(line[status[1]:]))
}

// lastPhrase returns the last part of a chain that has enough plain words, without its values, or "".
func (values orderValues) lastPhrase(chain string) string {
	chain, _, _ = strings.Cut(chain, "{")
	for _, part := range slices.Backward(strings.Split(aside.ReplaceAllString(chain, ""), ": ")) {
		if name := values.unlessQuoted(values.phraseOf(part)); name != "" {
			return name
		}
	}
	return ""
}

// phraseOf returns text with an omission for each run of values, and for whatever exceeds maxMessageLength. It returns ""
// if too few words remain.
func (values orderValues) phraseOf(text string) string {
	quoted := values.wordsQuotedIn(text)
	var phrase []string
	plainWords := 0
	length := 0
	words := token.FindAllString(text, -1)
	for _, word := range words {
		length += utf8.RuneCountInString(word) + len(" ")
		isQuoted := slices.ContainsFunc(lowercaseWords(word), func(w string) bool { return slices.Contains(quoted, w) })
		isPlain := plainWord.MatchString(word) && !isQuoted && length <= maxMessageLength
		switch {
		case isPlain:
			phrase = append(phrase, word)
			plainWords++
		case len(phrase) > 0 && phrase[len(phrase)-1] != omission:
			phrase = append(phrase, omission)
		}
	}
	isShortAndPlain := plainWords == 2 && len(words) == 2 // as in "insufficient funds"
	if plainWords < minPhraseWords && !isShortAndPlain {
		return ""
	}
	return strings.TrimRight(strings.Join(phrase, " "), ".,;")
}

// wordsQuotedIn returns, in lowercase, the words of the values that text quotes.
func (values orderValues) wordsQuotedIn(text string) []string {
	var words []string
	for _, value := range values {
		if (orderValues{value}).unlessQuoted(text) == "" {
			words = append(words, lowercaseWords(value)...)
		}
	}
	return words
}

func lowercaseWords(text string) []string {
	return strings.FieldsFunc(strings.ToLower(text), func(r rune) bool { return !unicode.IsLetter(r) })
}
