package simulation

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/test/simulation/story"
)

// variantsDir holds the destination files that the variants add to the checkout.
const variantsDir = "variants"

// variant is the difference between the checkout's files and those of one of story.Variants. Destinations are named by their files.
type variant struct {
	removed, added []string
	// edits holds pairs of an old and a new text, by the path of their file in the project.
	edits map[string][]string
}

var variants = map[string]variant{
	story.Prepaid: {
		removed: []string{"authorize", "capture", "refund"},
		added:   []string{"prepaid-refund", "email"},
		edits: map[string][]string{
			sourceFile:               {"cancel_after_pivot: keep\n", ""},
			destinationFile("label"): {"after: authorize", "after: stock"},
		},
	},
	story.StoreCredit: {
		removed: []string{"refund"},
		added:   []string{"credit"},
		edits: map[string][]string{
			sourceFile:                 {"cancel_after_pivot: keep\n", ""},
			destinationFile("capture"): {"pivot: event\n", "pivot: false\n"},
			// A payment that was refunded in part has nothing left to void.
			destinationFile("authorize"): {`- rejected: status == 422`, `- succeeded: status == 422`},
		},
	},
	story.Fees: {
		added: []string{"fee"},
		edits: map[string][]string{sourceFile: {"\nunique_by:\n", "\nunique_by:\n  fee.incurred: $.feeId\n"}},
	},
	story.PolledRefunds: {
		edits: map[string][]string{
			destinationFile("refund"):  {"undo: none\n", "undo: none\npoll: " + refundPoll + "\ncallback: { id: response.id }\n"},
			destinationFile("capture"): {"  body: {}\n", "  body: {}\n  poll: " + refundPoll + "\n  callback: { id: response.id }\n"},
		},
	},
}

const refundPoll = `{ url: "/refunds/{{ response.id }}", ` +
	`result: [{ succeeded: 'response.status == "refunded"' }, { rejected: 'response.status == "failed"' }] }`

// destinationFile returns the path of a destination's file in its project.
func destinationFile(name string) string { return filepath.Join(apply.DestinationDir, name+".yaml") }

// applyTo turns a copy of the checkout into the variant.
func (v variant) applyTo(project string) error {
	for _, name := range v.removed {
		file := filepath.Join(project, destinationFile(name))
		tests := filepath.Join(project, destinationFile(name+".test"))
		err := errors.Join(os.Remove(file), os.Remove(tests))
		if err != nil {
			return err
		}
	}
	for _, name := range v.added {
		if err := rewriteFile(filepath.Join(variantsDir, name+".yaml"), filepath.Join(project, destinationFile(name))); err != nil {
			return err
		}
	}
	for file, pairs := range v.edits {
		path := filepath.Join(project, file)
		if err := rewriteFile(path, path, pairs...); err != nil {
			return err
		}
	}
	return nil
}

// rewriteFile copies a file. It takes pairs of a text that the file must have, and its replacement.
func rewriteFile(from, to string, pairs ...string) error {
	text, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	for pair := range slices.Chunk(pairs, 2) {
		if !strings.Contains(string(text), pair[0]) {
			return fmt.Errorf("%s lacks %q", filepath.Base(from), pair[0])
		}
	}
	return os.WriteFile(to, []byte(strings.NewReplacer(pairs...).Replace(string(text))), 0o600)
}

// ExploreVariant plays the story of a seed in which the providers send webhooks about finished calls. Most seeds have one of
// story.Variants. It has 12 orders, and no deployment.
func (s *Simulator) ExploreVariant(ctx context.Context, seed uint64) (Run, error) {
	examples := append([]string{story.ChangeOrder, story.PartialShipments}, story.Variants...)
	example := examples[seed%uint64(len(examples))]
	c, err := s.newCheckout(ctx, seed, example)
	if err != nil {
		return Run{}, err
	}
	err = c.install(ctx, false)
	c.run.Reached["example "+example] = true
	g := checkoutGenerator{dice: newDice(seed), c: c, isVariant: true}
	for round := 0; err == nil && round < checkoutRounds; round++ {
		err = g.playRound(ctx, round)
	}
	return c.run, errors.Join(err, c.dropSlot(ctx))
}

// drawVariantMove returns the kind of a shop's move for an order that has been placed. It favors what a cancel must not drop.
func (g *checkoutGenerator) drawVariantMove() story.Kind {
	return pick(g.dice, story.Place, story.Change, story.Change, story.Ship, story.Ship, story.Ship, story.Return, story.Return, story.Return,
		story.Fee, story.Fee, story.Cancel, story.Cancel, story.Repeat)
}
