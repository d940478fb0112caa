package main

import (
	"errors"
	"reflect"
	"time"

	"github.com/alecthomas/kong"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/parse/timetext"
	"github.com/ebbline/ebb/internal/parse/userfile"
	"github.com/ebbline/ebb/schemas"
)

// typeMapper makes parse the parser for all flags of type T.
func typeMapper[T any](parse func(string) (T, error)) kong.Option {
	return kong.TypeMapper(reflect.TypeFor[T](), kong.MapperFunc(func(ctx *kong.DecodeContext, target reflect.Value) error {
		var text string
		if err := ctx.Scan.PopValueInto("string", &text); err != nil {
			return err
		}
		v, err := parse(text)
		if err == nil {
			target.Set(reflect.ValueOf(v))
		}
		return err
	}))
}

// parseTime rejects the empty string, so that --since "$UNSET" does not remove the bound.
func parseTime(text string) (time.Time, error) {
	if text == "" {
		return time.Time{}, errors.New("must not be empty")
	}
	return timetext.ParseTime(text, time.Now())
}

// eventFormatFlag chooses the event format of a new installation.
type eventFormatFlag struct {
	EventFormat schemas.Format `help:"Format of Ebb's own events in a new database: json, or avro, which needs a schema registry. Defaults to avro. An existing database keeps its format, and rejects the other." env:"EBB_EVENT_FORMAT" placeholder:"FORMAT"`
}

// limitFlag limits the length of a list.
type limitFlag struct {
	Limit pageSize `help:"Maximum number of items to list, 1 to 1000." default:"50" placeholder:"N"`
}

type pageSize int

// Validate is called by the flag parser.
func (n pageSize) Validate() error {
	if n < 1 || n > 1000 {
		return errors.New("must be between 1 and 1000")
	}
	return nil
}

// sagaFilter is an optional ID argument and the filter flags. Every command that lists sagas or acts on them has the
// same flags, so that a list previews an action.
type sagaFilter struct {
	Filter inspect.Filter `embed:"" group:"Filters"`
}

func (f sagaFilter) filter() inspect.Filter { return f.Filter.Normalize() }

// maxIDListBytes holds more than a million UUIDs.
const maxIDListBytes = 64 << 20

// readIDList reads the file of --ids or --except-ids.
func readIDList(path string) (*inspect.IDList, error) {
	text, err := userfile.Read(path, maxIDListBytes)
	if err != nil {
		return nil, err
	}
	return inspect.ParseIDList(string(text)), nil
}
