package monitor

import (
	"bytes"
	"log/slog"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/process"
)

// healthySlot returns a healthy slot.
func healthySlot() Slot {
	return Slot{
		Name: "s", Exists: true, Plugin: "pgoutput", Database: "d", SameDatabase: true, Status: "reserved",
		ActivePID: 7, Confirmed: 100 << 30, Current: 100<<30 + 512,
	}
}

func TestFindProblems(t *testing.T) {
	t.Parallel()
	bytes := func(n int64) *int64 { return &n }
	tests := map[string]struct {
		change func(s *Slot, m *Progress)
		want   string
		fatal  bool
		says   string
	}{
		"missing":      {func(s *Slot, _ *Progress) { *s = Slot{Name: "s"} }, Missing, true, "does not exist"},
		"wrong plugin": {func(s *Slot, _ *Progress) { s.Plugin = "wal2json" }, Foreign, true, "wal2json"},
		"wrong database": {func(s *Slot, _ *Progress) {
			s.SameDatabase = false
			s.Database = "other"
		}, Foreign, true, "other"},
		"lost":        {func(s *Slot, _ *Progress) { s.Status = "lost" }, Lost, true, "wal_status lost"},
		"invalidated": {func(s *Slot, _ *Progress) { s.Reason = "idle_timeout" }, Lost, true, "idle_timeout"},
		"no reader":   {func(s *Slot, _ *Progress) { s.ActivePID = 0 }, Inactive, false, "has no reader"},
		"far behind":  {func(s *Slot, _ *Progress) { s.Current = s.Confirmed + 3<<30 }, Lagging, false, "3.0 GiB behind"},
		"still":       {func(_ *Slot, m *Progress) { m.Stalled = 6 * time.Minute }, Stalled, false, "6m0s"},
		"unreserved":  {func(s *Slot, _ *Progress) { s.Status = "unreserved" }, AtRisk, false, "next checkpoint"},
		"half the limit used": {func(s *Slot, _ *Progress) {
			s.SafeBytes = bytes(1 << 20)
			s.Current = s.Confirmed + 2<<20
		}, AtRisk, false, "another 1.0 MiB"},
		"ample headroom, fast growth": {func(s *Slot, m *Progress) {
			s.SafeBytes = bytes(2 << 30)
			m.TimeToLoss = time.Minute
		}, AtRisk, false, "in 1m0s"},
		"long transaction": {func(s *Slot, _ *Progress) { s.OldestTransaction = time.Hour }, Transaction, false, "1h0m0s"},
		"nothing":          {func(*Slot, *Progress) {}, "", false, ""},
		"ample headroom, slow growth": {func(s *Slot, m *Progress) {
			s.SafeBytes = bytes(2 << 30)
			m.TimeToLoss = 2 * time.Hour
		}, "", false, ""},
		"little headroom, caught up": {func(s *Slot, _ *Progress) { s.SafeBytes = bytes(1 << 20) }, "", false, ""},
		"briefly stalled":            {func(_ *Slot, m *Progress) { m.Stalled = time.Minute }, "", false, ""},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := healthySlot()
			m := Progress{}
			test.change(&s, &m)
			problems := FindProblems(s, m)
			if test.want == "" {
				require.Empty(t, problems)
				return
			}
			require.Len(t, problems, 1)
			require.Equal(t, test.want, problems[0].ID)
			require.Equal(t, test.fatal, problems[0].Fatal)
			require.Contains(t, problems[0].What, test.says)
			require.NotEmpty(t, problems[0].Fix)
		})
	}
}

func TestProgress_Stalled(t *testing.T) {
	t.Parallel()
	var m progressTracker
	at := time.Unix(0, 0)
	s := healthySlot()
	require.Equal(t, Progress{}, m.observe(s, at))
	at = at.Add(time.Minute)
	require.Equal(t, time.Minute, m.observe(s, at).Stalled)
	s.Confirmed += 100
	require.Zero(t, m.observe(s, at).Stalled, "slot is advancing")
	at = at.Add(time.Hour)
	s.Confirmed = s.Current
	require.Zero(t, m.observe(s, at).Stalled, "there is nothing to confirm")
}

// Time to loss is derived from lag growth, so a reader that keeps up is healthy regardless of WAL
// volume.
func TestProgress_TimeToLoss(t *testing.T) {
	t.Parallel()
	const mib = 1 << 20
	for name, test := range map[string]struct {
		reader bool
		keeps  func(second uint64) uint64 // retained WAL bytes; the server writes 1 MiB/s
		want   float64                    // seconds until 1 GiB is used; 0 for never
	}{
		"no reader":                    {false, func(n uint64) uint64 { return n * mib }, 1024},
		"stalled reader":               {true, func(n uint64) uint64 { return n * mib }, 1024},
		"slow reader":                  {true, func(n uint64) uint64 { return 600*mib + n*mib/4 }, 4096},
		"reader catching up":           {true, func(n uint64) uint64 { return 1000*mib - n*mib }, 0},
		"reader keeping up":            {true, func(n uint64) uint64 { return n % 15 * mib }, 0},
		"reader recently disconnected": {false, func(uint64) uint64 { return 5 * mib }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var m progressTracker
			s := healthySlot()
			left := int64(1 << 30)
			s.SafeBytes = &left
			if !test.reader {
				s.ActivePID = 0
			}
			start := time.Unix(0, 0)
			var last Progress
			for second := uint64(0); second <= 300; second += 10 {
				s.Current = 100<<30 + second*mib
				s.Retained = test.keeps(second)
				last = m.observe(s, start.Add(time.Duration(second)*time.Second))
				if test.want == 0 {
					require.Zero(t, last.TimeToLoss, "after %d s", second)
				}
			}
			require.InDelta(t, test.want, last.TimeToLoss.Seconds(), 2)
		})
	}
}

func TestMonitor_LogsProblemTransitions(t *testing.T) {
	t.Parallel()
	var log bytes.Buffer
	env := process.Env{Slot: "s", Logger: slog.New(slog.NewTextHandler(&log, nil))}
	g := New(Config{Env: env, Registerer: prometheus.NewRegistry()})
	lost := healthySlot()
	lost.Status = "lost"
	logFor := func(s Slot) string {
		log.Reset()
		g.report(t.Context(), FindProblems(s, Progress{}), nil)
		return log.String()
	}
	require.Empty(t, logFor(healthySlot()))
	require.NoError(t, g.Healthy())
	require.Contains(t, logFor(lost), "level=ERROR")
	require.ErrorContains(t, g.Healthy(), "is lost")
	require.Empty(t, logFor(lost), "already logged")
	require.Contains(t, logFor(healthySlot()), "monitor: problem resolved")
	require.NoError(t, g.Healthy())
}

func TestMonitor_Metrics(t *testing.T) {
	t.Parallel()
	r := prometheus.NewRegistry()
	m := New(Config{Registerer: r})
	text := func() string {
		w := httptest.NewRecorder()
		promhttp.HandlerFor(r, promhttp.HandlerOpts{}).ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), "GET", "/metrics", nil))
		return w.Body.String()
	}
	m.measure(healthySlot(), Progress{Stalled: 3 * time.Second})
	for _, want := range []string{"ebb_slot_lag_bytes 512", "ebb_slot_seconds_to_loss +Inf"} {
		require.Contains(t, text(), want+"\n")
	}
	m.measure(healthySlot(), Progress{TimeToLoss: time.Minute})
	require.Contains(t, text(), "ebb_slot_seconds_to_loss 60\n")
}
