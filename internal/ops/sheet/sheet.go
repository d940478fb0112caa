// Package sheet writes and reads answer sheets. An answer sheet is a CSV file with one row for each call in doubt at one
// destination, in one direction. Ebb writes the questions, and an operator fills in the answers.
//
// Ebb reads no vendor's report, because only the operator can tell what it covers and what its columns mean. Package bulk
// finds the questions and applies the answers.
package sheet

import (
	"encoding/csv"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/wording"
)

// Limits of a sheet.
const (
	MaxRows  = 10_000
	MaxBytes = 8 << 20
	// maxRowBytes also bounds the memory for one row's cells, of which there can be one for each byte.
	maxRowBytes = 64 << 10
)

// The columns that Read uses.
const (
	questionColumn    = "question"
	aggregateIDColumn = "aggregate_id"
	eventIDColumn     = "event_id"
	answerColumn      = "answer"
	responseColumn    = "response"
)

// whyBlankColumn is added by the query in docs/guides/answer-sheets.md. It is for people, so Read accepts it without using it.
const whyBlankColumn = "why_blank"

var columns = []string{
	questionColumn, aggregateIDColumn, eventIDColumn, "idempotency_key", "amount", "currency",
	"sent_from", "sent_until", "other_calls", "needs", answerColumn, responseColumn,
}

// Question is a row of a new sheet.
type Question struct {
	// ID identifies the call and the doubt about it. It changes whenever the call may have been sent again.
	ID string `json:"question"`

	// Source is the aggregate's type. A sheet has no column for it, because a destination has only one.
	Source string `json:"source"`
	// AggregateID, EventID and Key are what the destination may know the call by.
	AggregateID string `json:"aggregateId"`
	EventID     string `json:"eventId"`
	Key         string `json:"idempotencyKey"`
	// Amount is the aggregate's total as a decimal in major units, or "" if it is unknown. The call may be for a part of it.
	Amount   string `json:"amount,omitempty"`
	Currency string `json:"currency,omitempty"`

	// SentFrom and SentUntil bound the time in which the call can have been sent. SentUntil may lie in the future.
	SentFrom  time.Time `json:"sentSince"`
	SentUntil time.Time `json:"sentUntil"`
	// OtherCalls counts the aggregate's other calls to the destination in the same direction.
	OtherCalls int `json:"otherCalls"`
	// Needs lists the fields of the response that an undo or a later step reads.
	Needs []string `json:"needs"`
}

// Write writes a sheet whose answers are blank. No cell is a formula to a spreadsheet.
func Write(w io.Writer, questions []Question) error {
	rows := [][]string{columns}
	for _, q := range questions {
		rows = append(rows, []string{
			q.ID, wording.CSVText(q.AggregateID), wording.CSVText(q.EventID), q.Key, q.Amount, wording.CSVText(q.Currency),
			q.SentFrom.UTC().Format(time.RFC3339), q.SentUntil.UTC().Format(time.RFC3339),
			strconv.Itoa(q.OtherCalls), wording.CSVText(strings.Join(q.Needs, ", ")), "", "",
		})
	}
	return csv.NewWriter(w).WriteAll(rows)
}
