package failover

import (
	"fmt"
	"time"

	"github.com/ebbline/ebb/internal/wording/suggest"
)

// maxLostSpan limits the period of results that a recovery restores without an operator. A standby lags by seconds, so a
// database that lacks more is probably a backup or a copy.
const maxLostSpan = time.Minute

// staleError reports that the lost results span more than maxLostSpan.
type staleError struct{ span time.Duration }

func (e *staleError) Error() string {
	return fmt.Sprintf("the database lacks %s of results, so it may be a backup or a copy rather than a standby; "+
		"if it is a copy, stop its services, and otherwise review the loss with %s",
		e.span.Round(time.Second), suggest.Recover("").DryRun().Code())
}
