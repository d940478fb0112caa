package console

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/ebbline/ebb/internal/wording"
)

// damagedAddress is what a page says about a request that no form or link of the console makes.
const damagedAddress = "the address is damaged, perhaps because only a part of it was copied"

// validate rejects a request whose path, query or body is malformed or has text that PostgreSQL
// cannot store. It runs before every handler and leaves the body readable.
func validate(w http.ResponseWriter, r *http.Request) error {
	if err := validateText("the path", r.URL.Path); err != nil {
		return &wording.FieldError{Problem: damagedAddress, Err: err}
	}
	if err := validateForm(r.URL.RawQuery); err != nil {
		return err
	}
	if r.Body == nil {
		return nil
	}
	limit := int64(maxInput)
	if r.URL.Path == sheetPlanPath {
		limit = maxSheetInput
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, limit))
	if err != nil {
		return err
	}
	if len(body) == 0 {
		return nil
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	switch kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); kind {
	case "application/json":
		return validateJSON(body)
	case "application/x-www-form-urlencoded":
		return validateForm(string(body))
	case "multipart/form-data":
		if r.URL.Path == sheetPlanPath { // package sheet validates the only text in that form
			return r.ParseMultipartForm(limit)
		}
	}
	return errors.New("the Content-Type must be application/json or application/x-www-form-urlencoded")
}

func validateText(what, text string) error {
	if !utf8.ValidString(text) || strings.ContainsRune(text, 0) {
		return fmt.Errorf("%s must be valid UTF-8 without NUL characters", what)
	}
	return nil
}

// parameterName matches name and name[key]. The form decoder panics on unbalanced brackets.
var parameterName = regexp.MustCompile(`^[^\[\]]*(\[[^\[\]]+\])?$`)

func validateForm(encoded string) error {
	values, err := url.ParseQuery(encoded)
	if err != nil {
		return &wording.FieldError{Problem: damagedAddress, Err: err}
	}
	for name, list := range values {
		what := fmt.Sprintf("parameter %.40q", name)
		if !parameterName.MatchString(name) {
			return &wording.FieldError{Problem: damagedAddress, Err: fmt.Errorf("%s has an invalid name", what)}
		}
		if err := validateText(what, name+" "+strings.Join(list, " ")); err != nil {
			return &wording.FieldError{Field: name, Problem: "this has a damaged character, which is shown as \uFFFD. Remove it", Err: err}
		}
	}
	return nil
}

func validateJSON(body []byte) error {
	d := json.NewDecoder(bytes.NewReader(body))
	d.UseNumber()
	err := validateText("the body", string(body)) // the decoder would replace invalid UTF-8
	for err == nil {
		var token json.Token
		token, err = d.Token()
		if text, ok := token.(string); ok {
			err = validateText("a JSON string", text)
		}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}
