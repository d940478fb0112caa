package schemas

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestClient_DoesNotWaitForOverdueRequest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := &Client{timeout: time.Minute}
		respond := make(chan struct{})
		ask := func(context.Context) (any, error) {
			<-respond
			return "schema", nil
		}
		short, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		for _, ctx := range []context.Context{short, t.Context()} {
			_, err := c.once(ctx, "schema 1", ask)
			require.ErrorIs(t, err, context.DeadlineExceeded)
		}

		close(respond)
		synctest.Wait()
		got, err := c.once(t.Context(), "schema 1", ask)
		require.NoError(t, err)
		require.Equal(t, "schema", got)
	})
}
