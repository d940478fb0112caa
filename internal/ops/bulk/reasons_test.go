package bulk

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/ops/resolve"
	"github.com/ebbline/ebb/internal/saga"
)

// parking describes a step that is parked for some reason.
type parking struct {
	// doubt and response are the step's columns of those names. Both are empty if it has had no effect.
	doubt, response string
	// takenBy lists the actions that take the step if their filter names only its destination. A resolution has its own name.
	takenBy []string
}

// The kinds of parked steps. A cancel takes whole orders whatever has parked them, and its preview says what it does to each.
var (
	// failure has had no effect, and its order wants it.
	failure = parking{takenBy: []string{"retry", "skip", "manual", "cancel"}}
	// question has not failed. Its page asks whether the order wants it.
	question = parking{takenBy: []string{"cancel"}}
	// unknown may have taken effect.
	unknown = parking{doubt: "attempt", takenBy: []string{"retry", "happened", "not-happened", "rejected", "skip", "manual", "cancel"}}
	// accepted is pending, so a retry only keeps waiting.
	accepted = parking{doubt: "attempt", response: "awaited", takenBy: []string{"retry", "happened", "rejected", "skip", "manual", "cancel"}}
	// neverParks has a code that only a finished step can have.
	neverParks = parking{}
)

func (p parking) also(actions ...string) parking {
	p.takenBy = slices.Concat(p.takenBy, actions)
	return p
}

// parkings has a row for each reason code. Before you add one, consider whether a retry after an outage may send its call.
var parkings = map[saga.ReasonCode]parking{
	saga.ReasonCanceledFirst:     question,
	saga.ReasonCreateCompensated: question,
	saga.ReasonUncompared:        question,
	saga.ReasonExtraCreate:       question,
	saga.ReasonAfterPartialUndo:  question,
	saga.ReasonDependencyGivenUp: question,
	saga.ReasonConditionFalse:    question,
	saga.ReasonLaterCalls:        question,
	saga.ReasonWrittenDuringRedo: question,
	saga.ReasonOtherDestinations: question,
	saga.ReasonMayBeRepaid:       question,
	saga.ReasonConditionChanged:  question.also("skip", "manual"), // its question is about the files

	saga.ReasonRejected:         failure,
	saga.ReasonHeld:             failure.also("compensate"),
	saga.ReasonInvalidDelay:     failure.also("send-now"),
	saga.ReasonMissingResponse:  failure,
	saga.ReasonRetriesExhausted: failure,
	saga.ReasonSuperseded:       failure, // here without the later event, for which a retry is refused
	saga.ReasonNoRequest:        failure,
	saga.ReasonErased:           failure,
	saga.ReasonUnreadableEvent:  failure,
	saga.ReasonNoEncryptionKey:  failure,
	saga.ReasonEventTooLarge:    failure,
	saga.ReasonUnauthorized:     failure,
	saga.ReasonInvalidEnv:       failure,
	saga.ReasonMisconfigured:    failure,
	saga.ReasonUnreachable:      failure,
	saga.ReasonOutOfFiles:       failure,
	saga.ReasonProxyFailed:      failure,
	saga.ReasonRenderFailed:     failure,
	saga.ReasonNoRoute:          failure,
	saga.ReasonUnmatched:        failure.also("happened"), // even after a lookup has found nothing

	saga.ReasonRejectedResend:    unknown,
	saga.ReasonUnsafeToResend:    unknown,
	saga.ReasonKeyExpired:        unknown,
	saga.ReasonAddressChanged:    unknown,
	saga.ReasonCredentialChanged: unknown,
	saga.ReasonUnresolved:        unknown,
	saga.ReasonWorkerCrashed:     unknown,
	saga.ReasonHistoryLost:       unknown,
	saga.ReasonMissingValue:      unknown,
	saga.ReasonHTTPStatus:        unknown,
	saga.ReasonTimeout:           unknown,
	saga.ReasonConnectionClosed:  unknown,
	saga.ReasonBadResponse:       unknown,
	saga.ReasonResponseTooLarge:  unknown,
	saga.ReasonRuleTooCostly:     unknown,
	saga.ReasonProxiedStatus:     unknown,
	saga.ReasonInterrupted:       unknown,
	saga.ReasonHandlerError:      unknown,
	saga.ReasonHandlerPanicked:   unknown,
	saga.ReasonHandlerTimeout:    unknown,

	saga.ReasonPendingTimeout: accepted,
	saga.ReasonAbortFailed:    accepted,

	saga.ReasonRepeated:           neverParks,
	saga.ReasonSkippedByCondition: neverParks,
}

// declaredReasons returns the values of all constants of type saga.ReasonCode.
func declaredReasons(t *testing.T) []saga.ReasonCode {
	t.Helper()
	text, err := os.ReadFile("../../saga/reason.go")
	require.NoError(t, err)
	var codes []saga.ReasonCode
	for _, match := range regexp.MustCompile(`\w +ReasonCode += "(.+?)"`).FindAllStringSubmatch(string(text), -1) {
		codes = append(codes, saga.ReasonCode(match[1]))
	}
	return codes
}

// everyAction returns a selection without filters for each bulk action and each resolution, by name.
func everyAction() map[string]Selection {
	all := map[string]Selection{}
	for action := range selections {
		if action != Resolve {
			all[string(action)] = Selection{Action: action}
		}
	}
	for _, r := range resolve.Resolutions() {
		r.WithoutResponse = r.Action == explain.Happened || r.Action == explain.Manual
		if r.Action == explain.Manual {
			r.Reference = "ticket 7"
		}
		all[string(r.Action)] = Selection{Action: Resolve, Resolution: r}
	}
	return all
}

// takenReasons returns the reasons of the steps that a selection takes. Order n has the reason codes[n-1].
func (b *bundle) takenReasons(s Selection, codes []saga.ReasonCode) []saga.ReasonCode {
	b.Helper()
	var taken []saga.ReasonCode
	for _, item := range b.plan(s).items {
		taken = append(taken, codes[item.Saga[15]-1])
	}
	return taken
}

// The steps get their reasons by SQL, because no project has them all. The tests of approval_test.go and the simulation
// reach such steps by real transitions.
func TestPreview_EveryActionAgainstEveryReason(t *testing.T) {
	t.Parallel()
	require.ElementsMatch(t, declaredReasons(t), slices.Collect(maps.Keys(parkings)), "each reason needs a row")
	codes := slices.DeleteFunc(declaredReasons(t), func(code saga.ReasonCode) bool { return parkings[code].takenBy == nil })
	require.ElementsMatch(t, codes, saga.ReasonCodes)

	b := setup(t)
	b.parked(len(codes))
	for i, code := range codes {
		const sql = `UPDATE ebb.steps SET reason_code = $2, doubt = $3, response_kind = $4, first_sent_at = now() WHERE saga_id = $1`
		_, err := b.pool.Exec(t.Context(), sql, [16]byte(eventID(i+1)), code, parkings[code].doubt, parkings[code].response)
		require.NoError(t, err)
	}

	for name, s := range everyAction() {
		s.Filter = inspect.Filter{Destination: "billing", Step: inspect.StepParked}
		if s.Action.replays() {
			s.Step = ""
		}
		want := slices.DeleteFunc(slices.Clone(codes), func(code saga.ReasonCode) bool { return !slices.Contains(parkings[code].takenBy, name) })
		assert.ElementsMatch(t, want, b.takenReasons(s, codes), name)
	}

	// Whoever names the question or its saga answers it.
	for _, code := range saga.ApprovalCodes() {
		byCode := inspect.Filter{Code: code}
		byID := inspect.Filter{ID: eventID(slices.Index(codes, code) + 1).String()}
		for _, name := range []string{"retry", "skip"} {
			s := everyAction()[name]
			for _, s.Filter = range []inspect.Filter{byCode, byID} {
				assert.Equal(t, []saga.ReasonCode{code}, b.takenReasons(s, codes), name)
			}
		}
	}
}
