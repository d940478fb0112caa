package destinations

import (
	"fmt"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/wording"
)

// maxNoticeDelay is the longest that a notice can delay the outcome of required calls without a warning.
const maxNoticeDelay = time.Hour

func isNotice(s *config.Spec) bool {
	step := saga.Step{Dir: saga.Do, Rules: &s.Rules}
	return step.IsNotice()
}

// slowNoticeWarnings returns a warning if s is a notice that is retried for long, and shares an event with a required
// call in set. An outage of an email API would then keep the service from hearing that a payment has succeeded.
func slowNoticeWarnings(s *config.Spec, set []*config.Spec) []yamlfile.Problem {
	if !isNotice(s) || s.Rules.MaxElapsed <= maxNoticeDelay {
		return nil
	}
	var shared []string
	for _, eventType := range s.EventTypes {
		isRequired := func(other *config.Spec) bool {
			return other.Aggregate == s.Aggregate && slices.Contains(other.EventTypes, eventType) && !isNotice(other)
		}
		if slices.ContainsFunc(set, isRequired) {
			shared = append(shared, eventType)
		}
	}
	if len(shared) == 0 {
		return nil
	}
	key := "on_rejected"
	if s.HasKey("retry") {
		key = "retry"
	}
	message := fmt.Sprintf("%s is only a notice, but while it fails, the outcome of %s waits for up to %s",
		s.Name, wording.List(shared), wording.Duration(s.Rules.MaxElapsed))
	const suggestion = "set retry.max_elapsed to 1h or less, as in retry: { max_elapsed: 15m }"
	return []yamlfile.Problem{yamlfile.ProblemAt(s.File, s.KeyPos(key), message, suggestion)}
}
