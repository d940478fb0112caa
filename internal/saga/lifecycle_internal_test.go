package saga

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNextAttempt(t *testing.T) {
	t.Parallel()
	attempt := Saga{EventType: "placed", Kind: Create}
	extra := Saga{EventType: "placed", Kind: ExtraCreate}
	repeat := Saga{EventType: "placed", Kind: Repeat}
	uncompared := Saga{EventType: "placed", Kind: Create, Steps: []*Step{{State: Parked, Code: ReasonUncompared}}}
	otherType := Saga{EventType: "retried", Kind: Create}
	change := Saga{EventType: "changed", Kind: Change}
	const none = -1
	for name, c := range map[string]struct {
		between []Saga // the sagas between the attempt and its cancel
		want    int
	}{
		"the only attempt":                        {[]Saga{change}, none},
		"a second attempt":                        {[]Saga{change, attempt, change}, 1},
		"an extra create":                         {[]Saga{extra, repeat}, 0},
		"an extra create before a second attempt": {[]Saga{extra, attempt}, 0},
		"a change that follows an extra create":   {[]Saga{extra, change}, none},
		"a create that may be a repeat":           {[]Saga{uncompared, change}, none},
		"a create that the cancel cannot name":    {[]Saga{otherType}, none},
	} {
		a := &Aggregate{}
		for i, s := range append([]Saga{attempt}, c.between...) {
			s.Version = int64(i + 1)
			a.Sagas = append(a.Sagas, &s)
		}
		var want *Saga
		if c.want != none {
			want = a.Sagas[1+c.want]
		}
		require.Same(t, want, a.NextAttempt(a.Sagas[0], 100, []string{"placed"}), name)
	}
}

// A shipment from a dead letter may be stored after the cancel that followed it.
func TestIngest_ParksPivotEventBelowCancel(t *testing.T) {
	t.Parallel()
	env := Env{Now: 1}
	capture := Planned{Dest: "capture", Rules: &Rules{Pivot: true, PivotEvent: true}}
	a := &Aggregate{}
	a.Ingest(env, Event{ID: ID{1}, Kind: Create, Version: 1}, []Planned{{Dest: "authorize", Rules: &Rules{}}}, "authorize", 0)
	a.Cancel(env, 3, "canceled")
	a.Ingest(env, Event{ID: ID{2}, Kind: Change, Version: 2}, []Planned{capture}, "capture", 0)
	require.Equal(t, ReasonCreateCompensated, a.Sagas[1].Steps[0].Code)
	require.NotEmpty(t, a.Sagas[1].Attention)
	require.Empty(t, a.Sagas[1].PendingDecision, "nothing is left to keep")
}
