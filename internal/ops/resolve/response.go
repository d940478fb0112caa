package resolve

import (
	"errors"
	"fmt"
	"strings"

	"github.com/ebbline/ebb/internal/parse/jsondoc"
)

// CheckJSON returns an error unless a response that an operator has supplied is a JSON object or array.
func CheckJSON(response string) error {
	const mustBeJSON = `the response must be JSON, such as {"id": "ch_81"}`
	response = strings.TrimSpace(response)
	if !strings.HasPrefix(response, "{") && !strings.HasPrefix(response, "[") {
		return errors.New(mustBeJSON)
	}
	if err := jsondoc.Check([]byte(response)); err != nil {
		return fmt.Errorf("%s, but it has %w", mustBeJSON, err)
	}
	return nil
}

// UnusableError is ErrUnconfirmed with its reason.
type UnusableError struct {
	problem string
	// Missing is the value as the destination file reads it, or "". It helps if the file is what is wrong.
	Missing string
}

func (e *UnusableError) Error() string { return e.problem }

// Is reports whether target is ErrUnconfirmed.
func (*UnusableError) Is(target error) bool { return target == ErrUnconfirmed }

// UnusableResponse returns an ErrUnconfirmed that tells an operator what is wrong with a response. missing is the value
// that cannot be read from it, as in "response.id in undo.url", or "" if that is unknown.
func UnusableResponse(response, missing string) error {
	field, _, _ := strings.Cut(missing, " in ")
	field = strings.TrimPrefix(field, "response.")
	if strings.TrimSpace(response) == "" {
		if field == "" {
			return &UnusableError{problem: "the response is missing, and the undo needs it"}
		}
		return &UnusableError{problem: "the response is missing, and must have the field " + field, Missing: missing}
	}
	if err := CheckJSON(response); err != nil {
		return &UnusableError{problem: err.Error()}
	}
	if field == "" {
		return ErrUnconfirmed
	}
	return &UnusableError{problem: "the response needs a value in the field " + field, Missing: missing}
}
