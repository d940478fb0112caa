package main

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"example.com/invoicing/checkout/fakeapi"
)

const root = "../../.."

// codeBlocks returns the code blocks of the checkout's README in a language.
func codeBlocks(t *testing.T, language string) []string {
	t.Helper()
	text, err := os.ReadFile("../README.md")
	require.NoError(t, err)
	var blocks []string
	for _, match := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(string(text), -1) {
		blocks = append(blocks, match[1])
	}
	require.NotEmpty(t, blocks)
	return blocks
}

// undoLater is the README's edit for a provider that cannot abort.
var undoLater = edit{
	file: "consumers/authorize.yaml",
	old:  `abort: { method: POST, url: "/payments/{{ response.id }}/cancel" }`,
	new:  "abort: undo_later",
}

// variantFiles returns edits that replace the checkout's source and destination files with those of another example.
func variantFiles(t *testing.T, example string) []edit {
	t.Helper()
	files := os.DirFS(filepath.Join(root, "examples", example))
	var edits []edit
	for _, pattern := range []string{"sources/*", "consumers/*"} {
		names, err := fs.Glob(files, pattern)
		require.NoError(t, err)
		require.NotEmpty(t, names)
		for _, name := range names {
			text, err := fs.ReadFile(files, name)
			require.NoError(t, err)
			edits = append(edits, edit{file: name, new: string(text)})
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

func TestReadme_Commands(t *testing.T) {
	t.Parallel()
	// Unlike t.TempDir, this is accessible to the user that runs the embedded PostgreSQL.
	temp, err := os.MkdirTemp("", "ebb-readme-")
	require.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(temp) })
	require.NoError(t, os.Chmod(temp, 0o755))

	output := shell(t, strings.Join(codeBlocks(t, "sh"), ""), "TMPDIR="+temp, "EBB_DSN=postgres://another-installation.invalid")

	for _, block := range codeBlocks(t, "text") {
		require.Contains(t, output, block)
	}
	require.Regexp(t, `\n[1-9]\d* passed, 0 failed\n`, output)
	left, err := os.ReadDir(temp)
	require.NoError(t, err)
	require.Empty(t, left, "the demo must delete its data")
}

// The flows of the checkout's variants check what Ebb sends. This test checks what that does to the providers' ledger.
func TestVariants_Ledger(t *testing.T) {
	t.Parallel()
	in := startInstallation(t, stackConfig{}, variantFiles(t, "change-order")...)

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
