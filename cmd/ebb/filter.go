package main

import (
	"os"

	"github.com/ebbline/ebb/ops/inspect"
)

// sagaFilter is an optional ID argument and the filter flags. Every command that lists sagas or acts on them has the
// same flags, so that a list previews an action.
type sagaFilter struct {
	Filter inspect.Filter `embed:"" group:"Filters"`
}

func (f sagaFilter) filter() inspect.Filter { return f.Filter.Normalize() }

// readIDList reads the file of --ids or --except-ids.
func readIDList(path string) (*inspect.IDList, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	return inspect.ParseIDList(string(text)), nil
}
