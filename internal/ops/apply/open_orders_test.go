package apply_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/ops/provision"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/test/testkit/flowtest"
)

// shop is an installation whose orders stay open while its destination files are deployed.
type shop struct {
	*flowtest.Engine
	*project
	// files holds the files of the latest deployment that succeeded.
	files flowtest.Files
}

// newShop returns a shop with the source of examples/move-a-call, and the given destinations.
func newShop(t *testing.T, destinations flowtest.Files) *shop {
	t.Helper()
	files := flowtest.Files{"sources/order.yaml": exampleFile(t, "sources/order.yaml")}
	maps.Copy(files, destinations)
	engine := flowtest.Start(t, files)
	env := engine.Env
	env.DSN = env.Pool.Config().ConnString()
	cfg := apply.Config{Config: provision.Config{Env: env, Store: engine.Store}}
	return &shop{Engine: engine, project: &project{t, cfg}, files: files}
}

// exampleFile returns a file of examples/move-a-call, after replacing pairs of texts in it.
func exampleFile(t *testing.T, path string, replacements ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../../../examples/move-a-call", path))
	require.NoError(t, err)
	return strings.NewReplacer(replacements...).Replace(string(text))
}

// useFiles gives later passes a directory that has exactly the given destination files.
func (s *shop) useFiles(files flowtest.Files) {
	s.t.Helper()
	dir := s.t.TempDir()
	files.Write(s.t, dir)
	s.cfg.Destinations = apply.Dir{Path: filepath.Join(dir, "consumers")}
}

// register applies exactly the given destination files, and returns their failures.
func (s *shop) register(files flowtest.Files) error {
	s.t.Helper()
	s.useFiles(files)
	results, err := apply.Run(s.t.Context(), s.cfg)
	require.NoError(s.t, err)
	return apply.Failures(results)
}

// deploy adds or replaces files, and returns their failures. If there are none, later flows run with the new files.
func (s *shop) deploy(changed flowtest.Files) error {
	s.t.Helper()
	files := maps.Clone(s.files)
	maps.Copy(files, changed)
	if err := s.register(files); err != nil {
		return err
	}
	s.files = files
	s.Apply(changed)
	return nil
}

// place plays order.placed. chargedBy is the one destination that must charge the order then, if any.
func (s *shop) place(order, chargedBy string) {
	s.t.Helper()
	s.Play(order, wording.Completed, charging("order.placed", order, chargedBy))
}

// ship is like place, for order.shipped.
func (s *shop) ship(order, chargedBy string) {
	s.t.Helper()
	s.Play(order, wording.Completed, charging("order.shipped", order, chargedBy))
}

// returnItem plays item.returned, and requires that the destination refunds the order's charge.
func (s *shop) returnItem(order, refundedBy string) {
	s.t.Helper()
	const step = "{ event: item.returned, payload: { returnId: r-1, amount: 5 }, " +
		"calls: [{ destination: %s, request: { url: /charges/ch_%s/refunds }, response: { status: 200 } }] }"
	s.Play(order, wording.Completed, fmt.Sprintf(step, refundedBy, order))
}

// charging returns the step of a flow in which an event causes one charge, or none if destination is empty.
func charging(event, order, destination string) string {
	call := ""
	if destination != "" {
		call = fmt.Sprintf("{ destination: %s, response: { status: 200, body: { id: ch_%s } } }", destination, order)
	}
	return fmt.Sprintf("{ event: %s, payload: { total: 50 }, calls: [%s] }", event, call)
}

const (
	chargePath  = "consumers/charge.yaml"
	prepayPath  = "consumers/prepay.yaml"
	postpayPath = "consumers/postpay.yaml"
	refundPath  = "consumers/refund.yaml"
	// eitherCharge is the expression with which the example's refund finds the charge.
	eitherCharge = "has(from.prepay) ? from.prepay.id : from.postpay.id"
)

// auditFile returns the file of a destination that receives the given events, and never makes a call.
func auditFile(on string) string {
	return "{ destination: audit, on: " + on + ", on_rejected: compensate, when: has(event.audit), handler: go }"
}

// chargeOn returns the files of the destination charge, and of one that keeps order.placed in use and makes no call.
func chargeOn(t *testing.T, event string) flowtest.Files {
	return flowtest.Files{
		chargePath:             exampleFile(t, prepayPath, "prepay", "charge", "order.placed", event+"\non_rejected: compensate"),
		"consumers/audit.yaml": auditFile("[order.placed, order.shipped]"),
	}
}

func TestMove_DoesNotChargeAnOpenOrderTwice(t *testing.T) {
	t.Parallel()
	s := newShop(t, chargeOn(t, "order.placed"))
	s.place("open", "charge")
	err := s.deploy(chargeOn(t, "order.shipped"))
	s.ship("open", "")
	require.ErrorContains(t, err, "from order.placed to order.shipped")
}

func TestMove_DoesNotShipAnOpenOrderUnpaid(t *testing.T) {
	t.Parallel()
	s := newShop(t, chargeOn(t, "order.shipped"))
	s.place("done", "")
	s.ship("done", "charge")
	s.place("open", "")
	err := s.deploy(chargeOn(t, "order.placed"))
	s.ship("open", "charge")
	require.ErrorContains(t, err, "from order.shipped to order.placed")
}

func TestMove_IsAppliedBeforeTheFirstSuccess(t *testing.T) {
	t.Parallel()
	s := newShop(t, chargeOn(t, "order.placed"))
	s.Play("declined", wording.Undone,
		"{ event: order.placed, payload: { total: 50 }, calls: [{ destination: charge, response: { status: 402 }, result: rejected }] }")
	require.NoError(t, s.deploy(chargeOn(t, "order.shipped")))
}

func TestMove_IsReportedUntilAPruneAppliesIt(t *testing.T) {
	t.Parallel()
	s := newShop(t, chargeOn(t, "order.placed"))
	s.place("open", "charge")
	moved := chargeOn(t, "order.shipped")
	const reason = "from order.placed to order.shipped"
	require.ErrorContains(t, s.checkDeployment(moved[chargePath]), reason)

	s.useFiles(moved)
	s.watch()
	s.awaitProblems("^destination charge .* version 1 remains in effect: .*" + reason + ".*examples/move-a-call.*--prune --dry-run`$")

	s.cfg.Prune = true
	require.NoError(t, s.register(moved))
	s.awaitProblems("^$")
	require.Equal(t, "order:1 audit:1 charge:2", s.active())
}

func TestSwitchBetweenHTTPAndGo_KeepsEarlierRefunds(t *testing.T) {
	t.Parallel()
	http := exampleFile(t, prepayPath, "prepay", "charge")
	const handler = "destination: charge\non: order.placed\nhandler: go\nidempotent: true\n"
	for name, c := range map[string]struct{ before, after string }{
		"to Go":   {http, handler},
		"to HTTP": {handler, http},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			const cancel = "{ event: order.canceled, calls: [{ destination: charge, call: undo, response: { status: 200 } }] }"
			s := newShop(t, flowtest.Files{chargePath: c.before})
			s.place("first", "charge")
			s.place("second", "charge")
			s.cfg.Prune = true // it does not lift the refusal
			err := s.deploy(flowtest.Files{chargePath: c.after})
			s.Play("first", wording.Undone, cancel)
			require.ErrorContains(t, err, "renamed_from: charge")
			require.ErrorContains(t, s.checkDeployment(c.after), "renamed_from: charge")

			s.cfg.Prune = false
			renamed := strings.Replace(c.after, "destination: charge", "destination: payment\nrenamed_from: charge", 1)
			require.NoError(t, s.register(flowtest.Files{"consumers/payment.yaml": renamed}))
			s.Play("second", wording.Undone, cancel)
		})
	}
}

// prepaySwitched returns the example's earlier destination, with its switch on or off.
func prepaySwitched(t *testing.T, on bool) flowtest.Files {
	return flowtest.Files{prepayPath: exampleFile(t, prepayPath, "when: true", fmt.Sprint("when: ", on))}
}

func TestMoveExample_ChargesLater(t *testing.T) {
	t.Parallel()
	s := newShop(t, flowtest.Files{
		prepayPath: exampleFile(t, prepayPath),
		refundPath: exampleFile(t, refundPath, eitherCharge, "from.prepay.id"),
	})
	s.place("old", "prepay")
	require.NoError(t, s.deploy(flowtest.Files{postpayPath: exampleFile(t, postpayPath), refundPath: exampleFile(t, refundPath)}))
	s.place("guarded", "prepay")
	require.NoError(t, s.deploy(prepaySwitched(t, false)))
	s.place("new", "")
	s.ship("old", "")
	require.NoError(t, s.deploy(prepaySwitched(t, true))) // a rollback
	s.ship("guarded", "")
	s.ship("new", "postpay")
	for _, order := range []string{"old", "guarded", "new"} {
		s.returnItem(order, "refund")
	}
}

func TestMoveExample_ChargesEarlier(t *testing.T) {
	t.Parallel()
	original := flowtest.Files{
		"consumers/audit.yaml": auditFile("order.placed"),
		postpayPath:            exampleFile(t, postpayPath, `"!has(from.prepay)"`, "true"),
		refundPath:             exampleFile(t, refundPath, eitherCharge, "from.postpay.id"),
	}
	s := newShop(t, original)
	s.place("shipped", "")
	s.ship("shipped", "postpay")
	s.place("old", "")
	guard := prepaySwitched(t, false)
	guard[postpayPath] = exampleFile(t, postpayPath)
	guard[refundPath] = exampleFile(t, refundPath)
	require.NoError(t, s.deploy(guard))
	s.place("guarded", "")
	require.NoError(t, s.deploy(prepaySwitched(t, true)))
	s.place("new", "prepay")

	// A rollback of both deployments would leave prepay running without its file, and postpay without its guard.
	require.ErrorContains(t, s.register(original), "wait for the missing file of destination prepay")

	s.ship("old", "postpay")
	s.ship("guarded", "postpay")
	s.ship("new", "")
	for _, order := range []string{"shipped", "old", "guarded", "new"} {
		s.returnItem(order, "refund")
	}
}

// provider returns the file of a destination that charges new orders under a condition, at an API of its own.
func provider(t *testing.T, name, when string) string {
	t.Helper()
	return exampleFile(t, prepayPath, "prepay", name, "when: true", "when: "+when, "PAYMENTS", strings.ToUpper(name))
}

// This follows "Switch to another account or provider" in docs/guides/changes.md.
func TestProviderSwitch_RefundsWhereTheOrderWasCharged(t *testing.T) {
	t.Parallel()
	const oldPath = "consumers/old.yaml"
	const oldRefundPath = "consumers/old-refund.yaml"
	refund := func(name, when string) string {
		head := "destination: " + name + "-refund\nwhen: " + when
		return exampleFile(t, refundPath, "destination: refund", head, eitherCharge, "from."+name+".id", "PAYMENTS", strings.ToUpper(name))
	}
	s := newShop(t, flowtest.Files{oldPath: provider(t, "old", "true"), oldRefundPath: refund("old", "true")})
	s.place("before", "old")
	s.Play("waiting", wording.Waiting,
		"{ event: order.placed, payload: { total: 50 }, calls: [{ destination: old, result: retry, response: { status: 429 } }] }")
	require.NoError(t, s.deploy(flowtest.Files{
		oldRefundPath:               refund("old", "has(from.old)"),
		"consumers/new.yaml":        provider(t, "new", `"!has(from.old)"`),
		"consumers/new-refund.yaml": refund("new", "has(from.new)"),
	}))
	s.place("guarded", "old")
	var now time.Time
	require.NoError(t, s.cfg.Pool.QueryRow(t.Context(), "SELECT at FROM flow.clock").Scan(&now))
	untilSwitch := fmt.Sprintf("timestamp(meta.createdAt) < timestamp(%q)", wording.ISO(now))
	require.NoError(t, s.deploy(flowtest.Files{oldPath: provider(t, "old", untilSwitch)}))
	s.Play("waiting", wording.Completed, "{ wait: 1h, calls: [{ destination: old, response: { status: 200, body: { id: ch_waiting } } }] }")
	s.place("after", "new")
	s.returnItem("before", "old-refund")
	s.returnItem("guarded", "old-refund")
	s.returnItem("after", "new-refund")
}
