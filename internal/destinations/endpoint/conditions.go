package endpoint

import (
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// TestConditions is a [sagastore.TestConditionsFunc].
func TestConditions(v *sagastore.Version, c sagastore.Claimed, responses map[string]sagastore.Response) saga.Verdict {
	s, err := ParseVersion(v)
	if err != nil {
		return saga.VerdictUnknown
	}
	return render.TestConditions(s, Input(c, responses))
}

// TestConditions calls the function [TestConditions], for a worker.
func (*Endpoint) TestConditions(v *sagastore.Version, c sagastore.Claimed, responses map[string]sagastore.Response) saga.Verdict {
	return TestConditions(v, c, responses)
}
