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

// unusableError is ErrUnconfirmed with its reason.
type unusableError string

func (e unusableError) Error() string      { return string(e) }
func (unusableError) Is(target error) bool { return target == ErrUnconfirmed }

// UnusableResponse returns an ErrUnconfirmed that tells an operator what is wrong with a response. missing is the value
// that cannot be read from it, as in "response.id in undo.url", or "" if that is unknown.
func UnusableResponse(response, missing string) error {
	field, _, _ := strings.Cut(missing, " in ")
	field = strings.TrimPrefix(field, "response.")
	if strings.TrimSpace(response) == "" {
		if field == "" {
			return unusableError("the response is missing, and the undo needs it")
		}
		return unusableError("the response is missing, and must have the field " + field)
	}
	if err := CheckJSON(response); err != nil {
		return unusableError(err.Error())
	}
	if field == "" {
		return ErrUnconfirmed
	}
	return unusableError("the response needs a value in the field " + field)
}
