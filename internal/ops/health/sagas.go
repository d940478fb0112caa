package health

import (
	"context"
	"errors"

	"github.com/ebbline/ebb/internal/store/dbidentity"
)

// unlessOutdated skips a check of orders while the database may be a restored one. Its advice could be about a refund that has
// been made since the backup.
func unlessOutdated(run func(context.Context, *probe) error) func(context.Context, *probe) error {
	return func(ctx context.Context, p *probe) error {
		err := p.admitted()
		if errors.Is(err, dbidentity.ErrNotAdmitted) {
			return skip(err.Error())
		}
		if err != nil {
			return err
		}
		return run(ctx, p)
	}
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
