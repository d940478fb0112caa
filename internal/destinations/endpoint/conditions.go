package endpoint

import (
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// TestConditions is a [sagastore.TestConditionsFunc].
func (e *Endpoint) TestConditions(v *sagastore.Version, c sagastore.Claimed, responses map[string]sagastore.Response) saga.Verdict {
	s, err := e.parse(v)
	if err != nil {
		return saga.VerdictUnknown
	}
	return render.TestConditions(s, Input(c, responses))
}
