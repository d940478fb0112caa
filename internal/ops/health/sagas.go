package health

import "context"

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
