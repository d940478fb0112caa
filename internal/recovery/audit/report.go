package audit

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ebbline/ebb/internal/wording/suggest"
)

// Lost counts the missing rows that Kafka retention cannot explain.
func (r *Report) Lost() (n int) {
	for _, m := range r.Missing {
		if !m.Expired {
			n++
		}
	}
	return n
}

// Err returns an error for each stream that has lost rows, or whose comparison failed. If all is
// true, a stream that cannot be compared is an error too.
func (r *Report) Err(all bool) error {
	lost := map[string]int{}
	for _, m := range r.Missing {
		if !m.Expired {
			lost[m.Source]++
		}
	}
	var problems []error
	for _, source := range slices.Sorted(maps.Keys(lost)) {
		fix := suggest.RecoverSince(source, r.From).Code()
		problems = append(problems, fmt.Errorf("%d rows are missing from Kafka: run %s to republish them", lost[source], fix))
	}
	for _, s := range r.Skipped {
		if s.Failed || all {
			problems = append(problems, fmt.Errorf("%s was not compared", s.Stream()))
		}
	}
	return errors.Join(problems...)
}

// Stream names what was skipped, as in "source booking".
func (s Skipped) Stream() string { return StreamName(s.Source) }
