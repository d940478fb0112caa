package sagastore

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/test/testkit"
)

// No claim path claims a paused destination's steps. They wait until it is resumed.
func TestPause_BlocksClaims(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"), dest("c", "a"), dest("b"))
	require.NoError(t, b.Operator.Pause(t.Context(), "b", 0, by))
	require.NoError(t, b.Operator.Pause(t.Context(), "c", 0, by))
	require.ErrorIs(t, b.Operator.Resume(t.Context(), "x", by), ErrUnknownVersion)
	require.ErrorIs(t, b.Operator.Pause(t.Context(), "x", 0, by), ErrUnknownVersion)
	require.ErrorIs(t, b.Operator.Pause(t.Context(), "a", 0, Action{}), ErrNoReason)
	require.NoError(t, b.Operator.Resume(t.Context(), "a", by))
	require.Len(t, b.actions(), 2, "resuming an unpaused destination records nothing")

	o := &fakeReserver{slots: 9}
	got, err := b.Inbox.Ingest(t.Context(), Poll{
		Reader: reader("b"), Claim: o.reserve("b", 1),
		Records: []Record{{Position: Position{"orders", 0, 1}, Event: event(1, "OrderCreated", "7", 1)}},
	})
	require.NoError(t, err)
	require.Empty(t, got[0].Claimed)
	b.read("a", event(1, "OrderCreated", "7", 1))
	b.read("c", event(1, "OrderCreated", "7", 1))
	require.Empty(t, b.claim("b"))
	require.Empty(t, b.recordAndClaim(o, success(b.claim("a")[0])))
	require.Equal(t, "READY", b.saga(1).state("c", "do"))

	wakes, stop := b.Workers.Subscribe("b", saga.Do)
	defer stop()
	require.NoError(t, b.Operator.Resume(t.Context(), "b", by))
	testkit.Receive(t, wakes, "a wake-up")
	require.Len(t, b.claim("b"), 1)
	require.NoError(t, b.Operator.Resume(t.Context(), "c", by))
	require.Len(t, b.claim("c"), 1)
	require.Equal(t, "operator: resume destination: seen at the destination", b.actions()[3])
}

func TestPause_NeverShortensAnother(t *testing.T) {
	t.Parallel()
	const untilResumed = 0
	colleague := Action{Who: "kim", Reason: "it charges twice"}
	for name, tc := range map[string]struct {
		first, second time.Duration
		want          error
	}{
		"an end for a pause without one": {untilResumed, 15 * time.Minute, ErrLongerPause},
		"an earlier end":                 {4 * time.Hour, time.Hour, ErrLongerPause},
		"a later end":                    {time.Hour, 4 * time.Hour, nil},
		"the same duration":              {time.Hour, time.Hour, nil},
		"no end for a pause with one":    {time.Hour, untilResumed, nil},
		"no end for either":              {untilResumed, untilResumed, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t, dest("a"))
			require.NoError(t, b.Operator.Pause(t.Context(), "a", tc.first, colleague))
			err := b.Operator.Pause(t.Context(), "a", tc.second, by)
			require.ErrorIs(t, err, tc.want)

			wantWho := by.Who
			if tc.want != nil {
				require.ErrorContains(t, err, "the calls to a have been paused by kim until")
				require.ErrorContains(t, err, colleague.Reason)
				wantWho = colleague.Who
			}
			var who string
			require.NoError(t, b.pool.QueryRow(t.Context(), "SELECT who FROM ebb.paused_destinations").Scan(&who))
			require.Equal(t, wantWho, who)
		})
	}
}

func TestPause_RecordsARepeatOnce(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"))
	for _, duration := range []time.Duration{time.Hour, time.Hour, 4 * time.Hour, 0, 0} {
		require.NoError(t, b.Operator.Pause(t.Context(), "a", duration, by))
	}
	require.Len(t, b.actions(), 3)
}

func TestResumePause_KeepsANewerPause(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"))
	b.read("a", event(1, "OrderCreated", "7", 1))
	require.NoError(t, b.Operator.Pause(t.Context(), "a", time.Hour, by))
	seen, err := b.Views.PausedAt(t.Context(), "a")
	require.NoError(t, err)
	require.NoError(t, b.Operator.Pause(t.Context(), "a", 0, Action{Who: "kim", Reason: "it charges twice"}))

	require.ErrorIs(t, b.Operator.ResumePause(t.Context(), "a", seen, by), ErrOtherPause)
	require.Empty(t, b.claim("a"))

	seen, err = b.Views.PausedAt(t.Context(), "a")
	require.NoError(t, err)
	require.NoError(t, b.Operator.ResumePause(t.Context(), "a", seen, by))
	require.NoError(t, b.Operator.ResumePause(t.Context(), "a", seen, by), "a double click")
	require.Len(t, b.claim("a"), 1)
}

func TestPause_Expires(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"), dest("b"))
	require.NoError(t, b.Operator.Pause(t.Context(), "a", 0, by))
	require.NoError(t, b.Operator.Pause(t.Context(), "b", time.Hour, by))
	// The second pause of each destination replaces the first.
	require.NoError(t, b.Operator.ShortenPause(t.Context(), "a", time.Hour, by))
	require.NoError(t, b.Operator.Pause(t.Context(), "b", 0, by))
	b.read("a", event(1, "OrderCreated", "7", 1))
	_, err := b.Compensations.Sweep(t.Context(), time.Hour, 10)
	require.NoError(t, err)
	require.Empty(t, b.claim("a"), "not yet")

	_, err = b.pool.Exec(t.Context(), "UPDATE ebb.paused_destinations SET until = until - interval '1 hour'")
	require.NoError(t, err)
	wakes, stop := b.Workers.Subscribe("a", saga.Do)
	defer stop()
	_, err = b.Compensations.Sweep(t.Context(), time.Hour, 10)
	require.NoError(t, err)
	testkit.Receive(t, wakes, "a wake-up")
	require.Len(t, b.claim("a"), 1)
	var paused []string
	require.NoError(t, b.pool.QueryRow(t.Context(), "SELECT array_agg(name) FROM ebb.paused_destinations").Scan(&paused))
	require.Equal(t, []string{"b"}, paused)
}

// An in-doubt step is parked when Patience expires, even if a pause prevents its lookup. A step
// that was never sent keeps waiting (G9).
func TestG09_ParksInDoubtStepWhilePaused(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		lookup bool
		end    *saga.Result
		parked int
		state  string
	}{
		"accepted, awaiting lookup":    {true, &saga.Result{Outcome: saga.OutcomePending, Reason: "status 202"}, 1, "PARKED"},
		"no response, awaiting resend": {false, &saga.Result{Outcome: saga.OutcomeUnknown, Reason: "cut"}, 1, "PARKED"},
		"never sent":                   {false, nil, 0, "READY"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t, with(dest("a"), func(r *saga.Rules) {
				r.Lookup = tc.lookup
				r.MaxElapsed = time.Hour
			}))
			b.read("a", event(1, "OrderCreated", "7", 1))
			if tc.end != nil {
				b.do("a", *tc.end)
			}
			require.NoError(t, b.Operator.Pause(t.Context(), "a", 0, by))
			sweep := func() int {
				got, err := b.Compensations.Sweep(t.Context(), time.Hour, 10)
				require.NoError(t, err)
				return got.Overdue
			}
			require.Zero(t, sweep(), "within max_elapsed")
			_, err := b.pool.Exec(t.Context(), `UPDATE ebb.steps SET first_attempt_at = first_attempt_at - interval '2 h',
				next_attempt_at = next_attempt_at - interval '2 h'`)
			require.NoError(t, err)
			require.Empty(t, b.claim("a"))
			require.Equal(t, tc.parked, sweep())
			require.Equal(t, tc.state, b.saga(1).state("a", "do"))
			require.Equal(t, tc.parked > 0, b.saga(1).Attention != "")
			require.Zero(t, sweep(), "once")
		})
	}
}
