package console

import (
	"bytes"
	"context"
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

// lettersView has the dead letters that are neither redriven nor dismissed.
type lettersView struct {
	Groups []inspect.DeadLetterGroup `json:"groups"`
	Newest []inspect.DeadLetter      `json:"newest"`
}

func (c *Console) deadLetters(r *http.Request) (v lettersView, err error) {
	if v.Groups, err = inspect.DeadLetterGroups(r.Context(), c.Pool, ""); err != nil {
		return v, err
	}
	if v.Newest, err = inspect.DeadLetters(r.Context(), c.Pool, "", 0, 50); err != nil {
		return v, err
	}
	redacts, err := inspect.Redacts(r.Context(), c.Store)
	if redacts {
		for i := range v.Newest {
			v.Newest[i].Size, v.Newest[i].Withheld = 0, true
		}
	}
	return v, err
}

// letterView is a dead letter with its whole record.
type letterView struct{ inspect.FullDeadLetter }

// Text returns text as it is, and other bytes as a hexadecimal dump.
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

// letters selects dead letters. The names of its fields are those of the command's flags.
type letters struct {
	ID    int64  `json:"id,omitempty"`
	Topic string `json:"topic,omitempty"`
	Cause string `json:"cause,omitempty"`
	Since string `json:"since,omitempty"`
}

// redriveView is what would become of dead letters.
type redriveView struct {
	letters
	Results  []bulk.Redriven
	Redriven int // records that would be redriven
	Records  int
}

func (c *Console) planRedrive(r *http.Request) (v redriveView, err error) {
	if err := forms.Decode(&v.letters, r.URL.Query()); err != nil {
		return v, &inputError{err}
	}
	v.Results, err = c.end(r.Context(), true, "redrive", v.letters, sagastore.Action{})
	for _, d := range v.Results {
		v.Records += d.Records
		if d.Action == "redrive" {
			v.Redriven += d.Records
		}
	}
	return v, err
}

// end redrives or dismisses dead letters.
func (c *Console) end(ctx context.Context, dryRun bool, action string, l letters, by sagastore.Action) ([]bulk.Redriven, error) {
	since, err := bulk.ParseTime(l.Since, time.Now())
	if err != nil {
		return nil, &inputError{err}
	}
	from := bulk.Redriver{Pool: c.Pool, Store: c.Store, Envelope: c.Envelope, Outcome: c.Outcome, DryRun: dryRun}
	which := bulk.Letters{ID: l.ID, Topic: l.Topic, Cause: l.Cause, Since: since}
	switch action {
	case "redrive":
		return from.Redrive(ctx, which, by)
	case "dismiss":
		return from.Dismiss(ctx, which, by)
	}
	return nil, errNoPage
}

type lettersInput struct {
	letters
	reasoned
}

// endLetters does with dead letters what the last element of the path says.
func (c *Console) endLetters(r *http.Request, in lettersInput, by sagastore.Action) (done, error) {
	results, err := c.end(r.Context(), false, path.Base(r.URL.Path), in.letters, by)
	return done{Result: results, Page: "/deadletters"}, err
}
