package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"example.com/invoicing/checkout/fakeapi"
)

const root = "../../.."

// The pages whose code these tests run, as paths in the docs directory.
const (
	guide            = "guides/checkout.md"
	openOrdersRecipe = "recipes/open-orders.md"
	changeRecipe     = "recipes/change-order.md"
)

// codeBlocks returns a page's code blocks in a language.
func codeBlocks(t *testing.T, page, language string) []string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, "docs", page))
	require.NoError(t, err)
	var blocks []string
	for _, match := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(string(text), -1) {
		blocks = append(blocks, match[1])
	}
	require.NotEmpty(t, blocks)
	return blocks
}

// diffEdits returns the edits of a page's only diff block. Each edit starts with a line "--- FILE".
func diffEdits(t *testing.T, page string) []edit {
	t.Helper()
	blocks := codeBlocks(t, page, "diff")
	require.Len(t, blocks, 1)
	var edits []edit
	for line := range strings.Lines(blocks[0]) {
		if file, ok := strings.CutPrefix(line, "--- "); ok {
			edits = append(edits, edit{file: strings.TrimSpace(file)})
			continue
		}
		current := &edits[len(edits)-1]
		if line[0] != '+' {
			current.old += line[1:]
		}
		if line[0] != '-' {
			current.new += line[1:]
		}
	}
	return edits
}

// addedDestinations returns an edit for each destination file that a recipe shows in full.
func addedDestinations(t *testing.T, page string) []edit {
	t.Helper()
	var edits []edit
	for _, block := range codeBlocks(t, page, "yaml") {
		comment, _, _ := strings.Cut(block, "\n")
		if strings.HasPrefix(comment, "# consumers/") {
			edits = append(edits, edit{file: strings.TrimPrefix(comment, "# "), new: block})
		}
	}
	return edits
}

// shell runs commands in the repository's root, and returns their output.
func shell(t *testing.T, commands string, env ...string) string {
	t.Helper()
	command := exec.Command("sh", "-e", "-c", commands)
	command.Dir = root
	command.Env = append(os.Environ(), env...)
	output, err := command.CombinedOutput()
	require.NoError(t, err, "%s\n%s", commands, output)
	return string(output)
}

func TestGuide_Commands(t *testing.T) {
	t.Parallel()
	// Unlike t.TempDir, this is accessible to the user that runs the embedded PostgreSQL.
	temp, err := os.MkdirTemp("", "ebb-guide-")
	require.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(temp) })
	require.NoError(t, os.Chmod(temp, 0o755))

	output := shell(t, strings.Join(codeBlocks(t, guide, "sh"), ""), "TMPDIR="+temp, "EBB_DSN=postgres://another-installation.invalid")

	for _, block := range codeBlocks(t, guide, "text") {
		require.Contains(t, output, block)
	}
	require.Regexp(t, `\n[1-9]\d* passed, 0 failed\n`, output)
	left, err := os.ReadDir(temp)
	require.NoError(t, err)
	require.Empty(t, left, "the demo must delete its data")
}

// An excerpt names its file in a comment. It can omit lines, but not change or reorder them.
func TestGuide_ExcerptsMatchTheFiles(t *testing.T) {
	t.Parallel()
	for _, block := range codeBlocks(t, guide, "yaml") {
		excerpt := strings.Split(strings.TrimSpace(block), "\n")
		name := strings.TrimPrefix(excerpt[0], "# ")
		file, err := os.ReadFile(filepath.Join("..", name))
		require.NoError(t, err)
		rest := strings.Split(string(file), "\n")
		for _, line := range excerpt[1:] {
			i := slices.Index(rest, line)
			require.NotEqual(t, -1, i, "%s lacks the line %q", name, line)
			rest = rest[i+1:]
		}
	}
}

// The recipes' flows check what Ebb sends. This test checks what that does to the providers' ledger.
func TestRecipes_Ledger(t *testing.T) {
	t.Parallel()
	in := startInstallation(t, stackConfig{}, slices.Concat(diffEdits(t, changeRecipe), addedDestinations(t, changeRecipe))...)

	t.Run("refund the remainder", func(t *testing.T) {
		in.playSteps(t, "order-5",
			step{"place", place(fakeapi.CardValid, "DE"), "confirmed"},
			step{"ship", ship, "paid"},
			step{"return the mug", returnItem("mug"), "paid, mug refund done"},
		)
		in.writeEvent(t, "order-5", "item.returned", `{"orderId": "order-5", "returnId": "remainder", "amount": 4200}`)
		in.awaitLedger(t, "order-5", captured+", refunded 12.50, refunded 42.00")
	})

	// editOrder places an order, and raises its total to 67.00 with another card.
	editOrder := func(t *testing.T, orderID, cardToken string) {
		in.playSteps(t, orderID, step{"place", place(fakeapi.CardValid, "DE"), "confirmed"})
		in.writeEvent(t, orderID, "order.edited", fmt.Sprintf(
			`{"orderId": %q, "editId": "e-1", "attemptId": "1", "total": 6700, "currency": "EUR", "cardToken": %q, "previousPaymentId": %q}`,
			orderID, cardToken, in.apis.Account(orderID).Payments[0].ID))
		require.Empty(t, in.awaitIdle(t))
	}
	const edited = confirmed + ", authorized 67.00, authorization voided"

	t.Run("ship an edited order", func(t *testing.T) {
		editOrder(t, "edited", fakeapi.CardValid)
		in.playSteps(t, "edited", step{"ship", ship, "paid"})
		require.Equal(t, edited+", captured 67.00", in.ledger("edited"))
	})
	t.Run("cancel an edited order", func(t *testing.T) {
		editOrder(t, "canceled", fakeapi.CardValid)
		in.playSteps(t, "canceled", step{"cancel", cancel, "canceled"})
		require.Empty(t, in.awaitIdle(t))
		require.Zero(t, holdingsOf(in.apis.Account("canceled")))
	})
	t.Run("ship after a declined edit", func(t *testing.T) {
		editOrder(t, "declined", cardDeclined)
		in.playSteps(t, "declined", step{"ship", ship, "paid"})
		require.Equal(t, confirmed+", refused: card_declined, captured 54.50", in.ledger("declined"))
	})
	t.Run("edit a canceled order", func(t *testing.T) { testEditAfterCancel(t, in, "edited-late") })
	t.Run("give up on the old label", func(t *testing.T) { testOldLabelGivenUp(t, in, "label-used") })
}

// editAddressAndTotal moves an order to another country, and raises its total to 67.00.
func (in *installation) editAddressAndTotal(t *testing.T, orderID string) {
	t.Helper()
	account := in.apis.Account(orderID)
	in.writeEvent(t, orderID, "order.edited", fmt.Sprintf(`{
		"orderId": %q, "editId": "e-1", "country": "CH", "previousLabelId": %q,
		"attemptId": "1", "total": 6700, "currency": "EUR", "cardToken": %q, "previousPaymentId": %q
	}`, orderID, account.Labels[0].ID, fakeapi.CardValid, account.Payments[0].ID))
}

func testEditAfterCancel(t *testing.T, in *installation, orderID string) {
	in.playSteps(t, orderID,
		step{"place", place(fakeapi.CardValid, "DE"), "confirmed"},
		step{"cancel", cancel, "canceled"},
	)
	in.editAddressAndTotal(t, orderID)
	require.Contains(t, in.awaitIdle(t), orderID)

	parked := in.sagas(t, orderID, "--step", "PARKED")
	require.Len(t, parked, 1)
	require.NoError(t, resolve("undo", parked[0].ID)(t.Context(), in.stack, orderID))
	require.Empty(t, in.awaitIdle(t))
	require.Equal(t, undone, in.ledger(orderID))
	require.Contains(t, orderIDs(in.sagas(t, "--status", "undone")), orderID)
}

func testOldLabelGivenUp(t *testing.T, in *installation, orderID string) {
	in.playSteps(t, orderID, step{"place", place(fakeapi.CardValid, "DE"), "confirmed"})
	in.apis.UseLabel(in.apis.Account(orderID).Labels[0].ID)
	in.editAddressAndTotal(t, orderID)
	require.Contains(t, in.awaitIdle(t), orderID)

	require.NoError(t, resolve("skip", orderID, "void-label")(t.Context(), in.stack, orderID))
	in.playSteps(t, orderID, step{"ship", ship, "paid"})
	require.Contains(t, orderIDs(in.sagas(t, "--status", "partly-completed")), orderID)

	// The two voids run in parallel, so their order is unknown.
	const want = confirmed + ", authorized 67.00, label bought, authorization voided, refused: already_used, captured 67.00"
	require.ElementsMatch(t, strings.Split(want, ", "), in.apis.Ledger(orderID))
}
