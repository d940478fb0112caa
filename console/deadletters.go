package console

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"net/http"
	"path"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/ebbline/ebb/internal/timetext"
	"github.com/ebbline/ebb/ops/bulk"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga/sagastore"
)

// deadLettersView lists the dead letters that have not been redriven or dismissed.
type deadLettersView struct {
	Groups []inspect.DeadLetterGroup `json:"groups"`
	Latest []inspect.DeadLetter      `json:"latest"`
	Filter deadLetterFilter          `json:"-"` // applies to Latest
}

func (c *Console) deadLetters(r *http.Request) (deadLettersView, error) {
	return c.deadLettersOf(r, deadLetterFilter{})
}

func (c *Console) deadLettersPage(r *http.Request) (deadLettersView, error) {
	var in deadLetterFilter
	if err := readQuery(r, &in); err != nil {
		return deadLettersView{}, err
	}
	return c.deadLettersOf(r, in)
}

func (c *Console) deadLettersOf(r *http.Request, in deadLetterFilter) (deadLettersView, error) {
	v := deadLettersView{Filter: in}
	filter, err := in.parse()
	if err != nil {
		return v, err
	}
	v.Groups, err = inspect.DeadLetterGroups(r.Context(), c.Pool, inspect.DeadLetterFilter{})
	if err != nil {
		return v, err
	}
	v.Latest, err = inspect.DeadLetters(r.Context(), c.Pool, filter, 0, 50)
	if err != nil {
		return v, err
	}
	redacts, err := inspect.Redacts(r.Context(), c.Store)
	if redacts {
		for i := range v.Latest {
			v.Latest[i].Size = 0
			v.Latest[i].Withheld = true
		}
	}
	return v, err
}

// deadLetterView is a dead letter with its full record.
type deadLetterView struct{ inspect.FullDeadLetter }

// Text returns b unchanged if it is printable text, and a hex dump otherwise.
func (deadLetterView) Text(b inspect.Bytes) string {
	binary := func(r rune) bool { return !unicode.IsPrint(r) && !unicode.IsSpace(r) }
	if utf8.Valid(b) && !bytes.ContainsFunc(b, binary) {
		return string(b)
	}
	return hex.Dump(b)
}

func (c *Console) deadLetter(r *http.Request) (v deadLetterView, err error) {
	id, err := parseID(r.PathValue("id"))
	if err != nil {
		return v, err
	}
	v.FullDeadLetter, err = inspect.DeadLetterByID(r.Context(), c.Pool, id)
	if err != nil {
		return v, err
	}
	v.Withheld, err = inspect.Redacts(r.Context(), c.Store)
	if v.Withheld {
		v.Size = 0
		v.Value = nil
	}
	return v, err
}

// deadLetterFilter is a dead letter filter. Its field names match the flags of `ebb dlq`.
type deadLetterFilter struct {
	ID    *int64 `json:"id,omitempty"`
	Topic string `json:"topic,omitempty"`
	Cause string `json:"cause,omitempty"`
	Since string `json:"since,omitempty"`
	Until string `json:"until,omitempty"`
}

func (in deadLetterFilter) parse() (inspect.DeadLetterFilter, error) {
	now := time.Now()
	since, err := timetext.ParseTime(in.Since, now)
	if err != nil {
		return inspect.DeadLetterFilter{}, &inputError{fmt.Errorf("since: %w", err)}
	}
	until, err := timetext.ParseTime(in.Until, now)
	if err != nil {
		return inspect.DeadLetterFilter{}, &inputError{fmt.Errorf("until: %w", err)}
	}
	return inspect.DeadLetterFilter{ID: in.ID, Topic: in.Topic, Cause: in.Cause, Since: since, Until: until}, nil
}

// redriveView previews both redriving and dismissing the selected dead letters.
type redriveView struct {
	deadLetterFilter
	Redrive, Dismiss bulk.DeadLetterPlan
}

func (c *Console) redriver() bulk.Redriver {
	return bulk.Redriver{Env: c.Env, Store: c.Store, Decoder: c.Decoder}
}

func (c *Console) planRedrive(r *http.Request) (v redriveView, err error) {
	v.Redrive, err = c.previewDeadLetters(r, bulk.Redrive, &v.deadLetterFilter)
	if err == nil {
		v.Dismiss, err = c.previewDeadLetters(r, bulk.Dismiss, &v.deadLetterFilter)
	}
	return v, err
}

// planDeadLetters previews the action named by the last path element.
func (c *Console) planDeadLetters(r *http.Request) (bulk.DeadLetterPlan, error) {
	return c.previewDeadLetters(r, bulk.Action(path.Base(r.URL.Path)), &deadLetterFilter{})
}

// previewDeadLetters reads the filters from the query string into l and previews the action.
func (c *Console) previewDeadLetters(r *http.Request, action bulk.Action, l *deadLetterFilter) (bulk.DeadLetterPlan, error) {
	if err := readQuery(r, l); err != nil {
		return bulk.DeadLetterPlan{}, err
	}
	filter, err := l.parse()
	if err != nil {
		return bulk.DeadLetterPlan{}, err
	}
	return c.redriver().Preview(r.Context(), action, filter)
}

// resolveDeadLetters redrives or dismisses dead letters, depending on the last path element.
func (c *Console) resolveDeadLetters(r *http.Request, in planInput, by sagastore.Action) (actionResult, error) {
	results, err := c.redriver().Execute(r.Context(), bulk.Action(path.Base(r.URL.Path)), in.Plan, by)
	return actionResult{Result: results, Page: "/deadletters"}, err
}
