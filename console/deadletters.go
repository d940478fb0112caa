package console

import (
	"bytes"
	"encoding/hex"
	"net/http"
	"path"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/ebbline/ebb/ops/bulk"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga/sagastore"
)

// lettersView lists the dead letters that have not been redriven or dismissed.
type lettersView struct {
	Groups []inspect.DeadLetterGroup `json:"groups"`
	Latest []inspect.DeadLetter      `json:"latest"`
}

func (c *Console) deadLetters(r *http.Request) (v lettersView, err error) {
	if v.Groups, err = inspect.DeadLetterGroups(r.Context(), c.Pool, ""); err != nil {
		return v, err
	}
	if v.Latest, err = inspect.DeadLetters(r.Context(), c.Pool, "", 0, 50); err != nil {
		return v, err
	}
	redacts, err := inspect.Redacts(r.Context(), c.Store)
	if redacts {
		for i := range v.Latest {
			v.Latest[i].Size, v.Latest[i].Withheld = 0, true
		}
	}
	return v, err
}

// letterView is a dead letter with its full record.
type letterView struct{ inspect.FullDeadLetter }

// Text returns b unchanged if it is printable text, and a hex dump otherwise.
func (letterView) Text(b inspect.Bytes) string {
	binary := func(r rune) bool { return !unicode.IsPrint(r) && !unicode.IsSpace(r) }
	if utf8.Valid(b) && !bytes.ContainsFunc(b, binary) {
		return string(b)
	}
	return hex.Dump(b)
}

func (c *Console) deadLetter(r *http.Request) (v letterView, err error) {
	id, err := number(r.PathValue("id"))
	if err != nil {
		return v, err
	}
	if v.FullDeadLetter, err = inspect.DeadLetterByID(r.Context(), c.Pool, id); err != nil {
		return v, err
	}
	if v.Withheld, err = inspect.Redacts(r.Context(), c.Store); v.Withheld {
		v.Size, v.Value = 0, nil
	}
	return v, err
}

// letters is a dead letter filter. Its field names match the `ebb redrive` flags.
type letters struct {
	ID    *int64 `json:"id,omitempty"`
	Topic string `json:"topic,omitempty"`
	Cause string `json:"cause,omitempty"`
	Since string `json:"since,omitempty"`
}

// redriveView previews both redriving and dismissing the selected dead letters.
type redriveView struct {
	letters
	Redrive, Dismiss bulk.LetterPlan
}

func (c *Console) redriver() bulk.Redriver {
	return bulk.Redriver{Pool: c.Pool, Store: c.Store, Envelope: c.Envelope, Outcome: c.Outcome}
}

func (c *Console) planRedrive(r *http.Request) (v redriveView, err error) {
	if v.Redrive, err = c.previewLetters(r, bulk.Redrive, &v.letters); err == nil {
		v.Dismiss, err = c.previewLetters(r, bulk.Dismiss, &v.letters)
	}
	return v, err
}

// planLetters previews the action named by the last path element.
func (c *Console) planLetters(r *http.Request) (bulk.LetterPlan, error) {
	return c.previewLetters(r, bulk.Action(path.Base(r.URL.Path)), &letters{})
}

// previewLetters reads the filters from the query string into l and previews the action.
func (c *Console) previewLetters(r *http.Request, action bulk.Action, l *letters) (bulk.LetterPlan, error) {
	if err := readQuery(r, l); err != nil {
		return bulk.LetterPlan{}, err
	}
	since, err := bulk.ParseTime(l.Since, time.Now())
	if err != nil {
		return bulk.LetterPlan{}, &inputError{err}
	}
	return c.redriver().Preview(r.Context(), action, bulk.Letters{ID: l.ID, Topic: l.Topic, Cause: l.Cause, Since: since})
}

// endLetters redrives or dismisses dead letters, depending on the last path element.
func (c *Console) endLetters(r *http.Request, in planInput, by sagastore.Action) (done, error) {
	results, err := c.redriver().Execute(r.Context(), bulk.Action(path.Base(r.URL.Path)), in.Plan, by)
	return done{Result: results, Page: "/deadletters"}, err
}
