package health

import (
	"context"
	"errors"

	"github.com/ebbline/ebb/internal/store/dbidentity"
)

// checkOutdated returns an error that skips a check if the orders may be those of a backup. Advice about them could repeat
// a refund that has been made since.
func (r *round) checkOutdated(ctx context.Context) error {
	if r.isDatabaseStopped() {
		return skip(dbidentity.ErrNotAdmitted.Error())
	}
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	err := dbidentity.CheckAdmitted(ctx, r.Pool, r.Namespace)
	if errors.Is(err, dbidentity.ErrNotAdmitted) {
		return skip(err.Error())
	}
	return err
}

// checkSteps reports why aggregates are blocked, in the words of `ebb why`.
func checkSteps(_ context.Context, p *probe) error {
	work, err := p.work()
	if err != nil {
		return err
	}
	for _, f := range work.Blocked {
		if name := f.Impact.Destination; name != "" {
			f.Subject = "destination " + name
		}
		p.report(f)
	}
	return nil
}
