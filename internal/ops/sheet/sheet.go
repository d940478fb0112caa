// Package sheet writes and reads answer sheets. An answer sheet is a table with one row for each call in doubt at one
// destination, in one direction. Ebb writes the questions, and an operator fills in the answers.
//
// Ebb reads no vendor's report, because only the operator can tell what it covers and what its columns mean. Package bulk
// finds the questions and applies the answers.
//
// A sheet's amount is the order's total, because Ebb does not know which part of it a call moves.
// The column why_blank is accepted, but not read. It is not called reason, because it does not
// reach the audit log.
package sheet

import (
	"crypto/sha256"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/parse/spreadsheet"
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

// whyBlankColumn is added by examples/answer-sheet/answers.sql. It is for people, so Read accepts it without using it.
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

// worksheet is the name of the sheet in a workbook. An operator may add other worksheets, such as one for a vendor's report.
const worksheet = "Answers"

// Write writes a sheet whose answers are blank.
func Write(w io.Writer, questions []Question, format spreadsheet.Format) error {
	table := spreadsheet.Table{Name: worksheet, Columns: columns, Numeric: []string{"amount", "other_calls"}}
	for _, q := range questions {
		table.Rows = append(table.Rows, []string{
			q.ID, q.AggregateID, q.EventID, q.Key, q.Amount, q.Currency,
			q.SentFrom.UTC().Format(time.RFC3339), q.SentUntil.UTC().Format(time.RFC3339),
			strconv.Itoa(q.OtherCalls), strings.Join(q.Needs, ", "), "", "",
		})
	}
	return table.Write(w, format)
}

// checkDigits is the length of the checksum at the end of a question's ID.
const checkDigits = 4

// QuestionID returns the ID of the question about the given facts. Its first letter keeps a spreadsheet from taking it for a number.
func QuestionID(facts ...any) string {
	sum := sha256.Sum256(fmt.Appendln(nil, facts...))
	return withChecksum(fmt.Sprintf("q%x", sum[:10]))
}

// IsQuestionID reports whether [QuestionID] can have returned id. Ebb does not store its questions, so only the checksum
// tells a mistyped one from one that is no longer open.
func IsQuestionID(id string) bool {
	return len(id) > checkDigits && id == withChecksum(WithoutChecksum(id))
}

// WithoutChecksum returns a question's ID without its checksum, which older sheets lack.
func WithoutChecksum(id string) string { return id[:len(id)-checkDigits] }

func withChecksum(text string) string {
	sum := sha256.Sum256([]byte(text))
	return fmt.Sprintf("%s%x", text, sum[:checkDigits/2])
}
