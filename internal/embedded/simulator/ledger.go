package simulator

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"time"
	"unicode/utf8"
)

// Direction is the purpose of a call.
type Direction string

// Call directions. A lookup is read-only.
const (
	Do     Direction = "do"
	Undo   Direction = "undo"
	Lookup Direction = "lookup"
)

// Kind is the type of an effect.
type Kind string

// Effect kinds. A fraud check is read-only and has no effect.
const (
	StockHold       Kind = "stock_hold"
	StockRelease    Kind = "stock_release"
	Charge          Kind = "charge"
	Refund          Kind = "refund"
	HighValue       Kind = "high_value"
	HighValueCancel Kind = "high_value_cancel"
	Shipment        Kind = "shipment"
	ShipmentCancel  Kind = "shipment_cancel"
	Notification    Kind = "notification"
	Deal            Kind = "deal"
	DealDelete      Kind = "deal_delete"
)

// Effect is a change that a destination made for a call.
type Effect struct {
	Seq         int64     `json:"seq"`  // starts at 1
	Call        int64     `json:"call"` // Seq of the call
	At          time.Time `json:"at"`
	Destination string    `json:"destination"`
	Direction   Direction `json:"direction"`
	Kind        Kind      `json:"kind"`
	// Aggregate is the order that the effect belongs to. An undo belongs to the order for which the
	// resource was created.
	Aggregate string `json:"aggregateId"`
	// Caller is the order named by an undo call, if it differs from Aggregate.
	Caller   string `json:"caller,omitempty"`
	Resource string `json:"resource"`         // ID of the created or undone resource
	Amount   string `json:"amount,omitempty"` // exactly as sent
	Currency string `json:"currency,omitempty"`
	Key      string `json:"key,omitempty"` // Idempotency-Key
}

// Call is a request to a destination.
type Call struct {
	Seq         int64       `json:"seq"` // arrival order, starting at 1
	At          time.Time   `json:"at"`
	Method      string      `json:"method"`
	Target      string      `json:"target"` // as on the request line
	Header      http.Header `json:"header"`
	Body        RawBody     `json:"body"`
	Destination string      `json:"destination,omitempty"`
	Direction   Direction   `json:"direction,omitempty"`
	Aggregate   string      `json:"aggregateId,omitempty"`
	Key         string      `json:"key,omitempty"`
	// Attempt numbers the calls with the same key, starting at 1. It is 0 for lookups and calls
	// without a key.
	Attempt int `json:"attempt,omitempty"`
	// Response is nil while the call is being processed.
	Response *Response `json:"response,omitempty"`
}

// Response is the outcome of a call.
type Response struct {
	Status   int    `json:"status"`             // 0 if the response was lost or incomplete
	Fault    Action `json:"fault,omitempty"`    // scripted fault, if any
	Replayed bool   `json:"replayed,omitempty"` // the stored response was replayed
	Effect   int64  `json:"effect,omitempty"`   // Seq of the effect
}

// RawBody is a raw HTTP body. It encodes to JSON as a string if it is valid UTF-8, and as
// {"base64": "…"} otherwise.
type RawBody []byte

type base64Body struct {
	Base64 []byte `json:"base64"`
}

// MarshalJSON implements [json.Marshaler].
func (b RawBody) MarshalJSON() ([]byte, error) {
	if utf8.Valid(b) {
		return json.Marshal(string(b))
	}
	return json.Marshal(base64Body{b})
}

// UnmarshalJSON implements [json.Unmarshaler].
func (b *RawBody) UnmarshalJSON(data []byte) error {
	var text string
	if err := json.Unmarshal(data, &text); err == nil {
		*b = RawBody(text)
		return nil
	}
	var raw base64Body
	err := json.Unmarshal(data, &raw)
	*b = raw.Base64
	return err
}

// line is a ledger entry that records either a call's arrival or its outcome.
type line struct {
	Call *Call       `json:"call,omitempty"`
	End  *callResult `json:"end,omitempty"`
}

// callResult records a call's effect and stored response in one line, so that they are persisted
// atomically.
type callResult struct {
	Call     int64           `json:"call"`
	Response Response        `json:"response"`
	Effect   *Effect         `json:"effect,omitempty"`
	Stored   *storedResponse `json:"stored,omitempty"`
}

// ledger is the append-only ledger file. A write or fsync error is permanent, because it leaves the
// contents on disk unknown.
type ledger struct {
	f     *os.File
	fsync bool

	mu   sync.Mutex
	size int64
	err  error

	syncing sync.Mutex
	synced  int64
}

// openLedger opens or creates the file and passes every line to each. It truncates a partial last
// line, which is safe because no response was sent for it.
func openLedger(path string, fsync bool, each func(line)) (*ledger, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	l := &ledger{f: f, fsync: fsync}
	l.size, err = readLines(f, each)
	if err == nil {
		err = f.Truncate(l.size)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return l, nil
}

// readLines passes every complete line to each and returns the end offset of the last one.
func readLines(r io.Reader, each func(line)) (size int64, err error) {
	in := bufio.NewReaderSize(r, 1<<16)
	for {
		text, err := in.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			return size, nil
		}
		if err != nil {
			return 0, err
		}
		var next line
		if err := json.Unmarshal(text, &next); err != nil {
			return 0, fmt.Errorf("line at byte %d: %w; move or delete the file to start a new ledger", size, err)
		}
		each(next)
		size += int64(len(text))
	}
}

// append writes a line and returns its end offset.
func (l *ledger) append(next line) (int64, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.err != nil {
		return 0, l.err
	}
	text := append(encode(next), '\n')
	_, l.err = l.f.Write(text)
	if l.err != nil {
		return 0, l.err
	}
	l.size += int64(len(text))
	return l.size, nil
}

// sync blocks until the file is durable up to the given offset. One fsync covers all callers whose
// lines were written before it started.
func (l *ledger) sync(upTo int64) error {
	if !l.fsync {
		return nil
	}
	l.syncing.Lock()
	defer l.syncing.Unlock()
	if l.synced >= upTo {
		return nil
	}
	l.mu.Lock()
	size := l.size
	l.mu.Unlock()
	if err := l.f.Sync(); err != nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.err = err
		return err
	}
	l.synced = size
	return nil
}

func (l *ledger) failed() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.err
}

// calls reads the calls that match the filter, with their responses.
func (l *ledger) calls(f Filter) ([]Call, error) {
	l.mu.Lock()
	size := l.size
	l.mu.Unlock()
	var out []Call
	at := map[int64]int{}
	_, err := readLines(io.NewSectionReader(l.f, 0, size), func(next line) {
		if c := next.Call; c != nil && f.matches(c.Aggregate, c.Destination, c.Direction) {
			at[c.Seq] = len(out)
			out = append(out, *c)
		}
		if e := next.End; e != nil {
			if i, ok := at[e.Call]; ok {
				out[i].Response = &e.Response
			}
		}
	})
	return out, err
}
