package endpoint

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/ebbline/ebb/internal/jsondoc"

	"github.com/ebbline/ebb/consumers/httpcall"
	"github.com/ebbline/ebb/consumers/render"
	"github.com/ebbline/ebb/internal/keyring"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/store/sagastore"
)

// stored is the persisted form of a request. If anything is redacted, Request is a masked view for
// display and Encrypted holds the encrypted original.
type stored struct {
	render.Request
	Encrypted string `json:",omitempty"`
}

// renderedRequest returns r for use by the first attempt, or nil if it would differ from what
// decodeRequest returns. JSON cannot represent invalid UTF-8, and every attempt must send the same
// bytes (G4).
func renderedRequest(r render.Request) any {
	for _, h := range r.Header {
		if !utf8.ValidString(h.Name) || !utf8.ValidString(h.Value) {
			return nil
		}
	}
	if !utf8.ValidString(r.Method) || !utf8.ValidString(r.Base) || !utf8.ValidString(r.URL) {
		return nil
	}
	return &r
}

// request returns the step's request, from memory if this process just rendered it and from storage
// otherwise.
func (h *HTTP) request(c sagastore.Claimed) (render.Request, error) {
	if r, ok := c.Rendered.(*render.Request); ok {
		return *r, nil
	}
	return h.decodeRequest(c)
}

// encodeRequest encodes r for storage. Any ciphertext is bound to the step.
func (h *HTTP) encodeRequest(r render.Request, redactor *httpcall.Redactor, c sagastore.Claimed, dir saga.Direction) ([]byte, error) {
	out := stored{Request: r}
	if view, hidden := redactor.Request(r); hidden {
		var err error
		out.Encrypted, err = h.keyring.Encrypt(appendStored(nil, out), stepName(c, dir))
		if err != nil {
			return nil, fmt.Errorf("encrypt redacted fields: %w", err)
		}
		out.Request = view
	}
	return appendStored(make([]byte, 0, size(out)), out), nil
}

// stepName identifies a step in the associated data of its encrypted requests.
func stepName(c sagastore.Claimed, dir saga.Direction) string {
	return c.Saga.String() + " " + c.Dest + " " + dir.String()
}

// size estimates the encoded length of s.
func size(s stored) int {
	n := 128 + len(s.Base) + len(s.URL) + len(s.Body) + len(s.Encrypted)
	for _, h := range s.Header {
		n += 8 + len(h.Name) + len(h.Value)
	}
	return n
}

// decodeRequest decodes the stored request, decrypting it if necessary.
func (h *HTTP) decodeRequest(c sagastore.Claimed) (render.Request, error) {
	var in stored
	if err := json.Unmarshal(c.Content, &in); err != nil {
		return in.Request, err
	}
	if in.Encrypted == "" {
		return in.Request, nil
	}
	plain, err := h.keyring.Decrypt(in.Encrypted, stepName(c, c.Dir))
	if err != nil {
		return render.Request{}, err
	}
	var r render.Request
	err = json.Unmarshal(plain, &r)
	return r, err
}

// keyringFor loads the keyring. It fails if the latest spec uses redact and there is no key.
func keyringFor(cfg Config) (keyring.Keyring, error) {
	keys, err := keyring.Load(func(name string) (string, bool) { return getenv(cfg.Lookup, name), true }, cfg.Lookup.File)
	if err == nil && keys.IsZero() && !cfg.Live.Redact.IsZero() {
		err = fmt.Errorf("encrypt redacted fields for destination %s: %w", cfg.Live.Name, keyring.ErrNoKey)
	}
	return keys, err
}

// These encoders are handwritten because they run on every call and encoding/json takes twice as
// long.

// appendStored appends the JSON of a stored request.
func appendStored(out []byte, s stored) []byte {
	out = jsondoc.AppendString(append(out, `{"Method":`...), s.Method)
	out = jsondoc.AppendString(append(out, `,"Base":`...), s.Base)
	out = jsondoc.AppendString(append(out, `,"URL":`...), s.URL)
	out = appendFields(append(out, `,"Header":`...), s.Header)
	if s.Body != nil {
		out = append(append(out, `,"Body":`...), s.Body...) // verbatim, so retries send the same bytes (G4)
	}
	if s.Encoding != "" {
		out = jsondoc.AppendString(append(out, `,"Encoding":`...), string(s.Encoding))
	}
	out = strconv.AppendInt(append(out, `,"Route":`...), int64(s.Route), 10)
	if s.Encrypted != "" {
		out = jsondoc.AppendString(append(out, `,"Encrypted":`...), s.Encrypted)
	}
	return append(out, '}')
}

func appendFields(out []byte, fields []render.Header) []byte {
	if fields == nil {
		return append(out, "null"...)
	}
	return appendList(out, fields, func(out []byte, h render.Header) []byte {
		out = append(jsondoc.AppendString(append(out, '['), h.Name), ',')
		return append(jsondoc.AppendString(out, h.Value), ']')
	})
}

// appendHeader appends response headers as JSON, sorted by name.
func appendHeader(out []byte, h http.Header) []byte {
	names := make([]string, 0, 16) // enough for most responses
	for name := range h {
		names = append(names, name)
	}
	slices.Sort(names)
	out = append(out, '{')
	for i, name := range names {
		if i > 0 {
			out = append(out, ',')
		}
		out = appendList(append(jsondoc.AppendString(out, name), ':'), h[name], jsondoc.AppendString)
	}
	return append(out, '}')
}

func appendList[T any](out []byte, items []T, one func([]byte, T) []byte) []byte {
	out = append(out, '[')
	for i, item := range items {
		if i > 0 {
			out = append(out, ',')
		}
		out = one(out, item)
	}
	return append(out, ']')
}

// MaskedRequest returns a step's stored request masked for display, or nil if there is none, and
// masks responses in place. Both were already masked when they were stored; hide adds the fields
// that newer versions redact.
func MaskedRequest(content []byte, responses [][]byte, redactor *httpcall.Redactor) (*render.Request, error) {
	var out *render.Request
	if content != nil {
		var in stored
		if err := json.Unmarshal(content, &in); err != nil {
			return nil, fmt.Errorf("failed to decode stored request: %w", err)
		}
		view, _ := redactor.Request(in.Request) // also learns the values to mask in responses
		out = &view
	}
	for i, body := range responses {
		if len(body) > 0 {
			_, responses[i] = redactor.Response(nil, body)
		}
	}
	return out, nil
}
