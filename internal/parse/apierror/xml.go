package apierror

import (
	"encoding/json"
	"encoding/xml"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// element is any XML element.
type element struct {
	XMLName  xml.Name
	Text     string    `xml:",chardata"`
	Children []element `xml:",any"`
}

// decodeXML returns the content of the root element as a JSON value, or nil.
func decodeXML(text []byte) any {
	var root element
	if err := xml.Unmarshal(text, &root); err != nil {
		return nil
	}
	return root.value()
}

// value returns the element's children as an object, or else its text. <ErrorCode> becomes the field errorCode.
func (e element) value() any {
	if len(e.Children) == 0 {
		text := strings.TrimSpace(e.Text)
		if _, err := strconv.Atoi(text); err == nil {
			return json.Number(text)
		}
		return text
	}
	fields := map[string]any{}
	for _, child := range slices.Backward(e.Children) { // the first of a name wins
		initial, size := utf8.DecodeRuneInString(child.XMLName.Local)
		fields[string(unicode.ToLower(initial))+child.XMLName.Local[size:]] = child.value()
	}
	return fields
}
