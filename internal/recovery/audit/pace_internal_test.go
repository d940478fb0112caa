package audit

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestPacer_RestsAfterWorkUntilItsDeadline(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := pacer{until: time.Now().Add(time.Minute)}
		rests := func(worked time.Duration) bool {
			<-time.After(worked) // on the bubble's clock
			before := p.restedAt
			p.pace(t.Context())
			return p.restedAt.After(before)
		}
		require.True(t, rests(workTime))
		require.False(t, rests(workTime/2))
		require.True(t, rests(workTime/2))
		require.False(t, rests(time.Minute), "the turn has a backlog")
	})
}
