package endpoint

import (
	"fmt"
	"net/http"
	"slices"
	"unicode/utf8"

	"github.com/ebbline/ebb/internal/parse/jsondoc"

	"github.com/ebbline/ebb/internal/destinations/httpcall"
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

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
func (e *Endpoint) request(c sagastore.Claimed) (render.Request, error) {
	if r, ok := c.Rendered.(*render.Request); ok {
		return *r, nil
	}
	return e.decodeRequest(c)
}

// encodeRequest encodes r for storage. Any ciphertext is bound to the step.
func (e *Endpoint) encodeRequest(r render.Request, redactor *httpcall.Redactor, c sagastore.Claimed, dir saga.Direction) ([]byte, error) {
	out := stored{Request: r}
	if view, hidden := redactor.Request(r); hidden {
		var err error
		out.Encrypted, err = e.keyring.Encrypt(marshalStored(out, ownerOf(c)), stepName(c, dir))
		if err != nil {
			return nil, fmt.Errorf("encrypt redacted fields: %w", err)
		}
		out.Request = view
	}
	return marshalStored(out, ownerOf(c)), nil
}

// stepName identifies a step in the associated data of its encrypted requests.
func stepName(c sagastore.Claimed, dir saga.Direction) string {
	return c.Saga.String() + " " + c.Dest + " " + dir.String()
}

func ownerOf(c sagastore.Claimed) Owner { return Owner{Saga: c.Saga, Destination: c.Dest} }

// decodeRequest decodes the stored request, decrypting it if necessary.
func (e *Endpoint) decodeRequest(c sagastore.Claimed) (render.Request, error) {
	in, err := unmarshalStored(c.Content, ownerOf(c))
	if err != nil {
		return render.Request{}, err
	}
	if in.Encrypted == "" {
		return in.Request, nil
	}
	plain, err := e.keyring.Decrypt(in.Encrypted, stepName(c, c.Dir))
	if err != nil {
		return render.Request{}, err
	}
	original, err := unmarshalStored(plain, ownerOf(c))
	return original.Request, err
}

// keyringFor loads the keyring. It fails if the latest spec uses redact and there is no key.
// It does not use cfg.Lookup.File, which refuses the key file.
func keyringFor(cfg Config) (keyring.Keyring, error) {
	keys, err := keyring.Load(func(name string) (string, bool) { return getenv(cfg.Lookup, name), true })
	if err == nil && keys.IsZero() && !cfg.Live.Redact.IsZero() {
		err = fmt.Errorf("encrypt redacted fields for destination %s: %w", cfg.Live.Name, keyring.ErrNoKey)
	}
	return keys, err
}

// appendHeader appends response headers as JSON, sorted by name. It runs on every call, and encoding/json takes twice as long.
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
		out = appendStrings(append(jsondoc.AppendString(out, name), ':'), h[name])
	}
	return append(out, '}')
}

func appendStrings(out []byte, items []string) []byte {
	out = append(out, '[')
	for i, item := range items {
		if i > 0 {
			out = append(out, ',')
		}
		out = jsondoc.AppendString(out, item)
	}
	return append(out, ']')
}

// MaskedRequest returns a step's stored request masked for display, or nil if there is none, and
// masks responses in place. Both were already masked when they were stored; redactor adds the fields
// that newer versions redact.
func MaskedRequest(owner Owner, content []byte, responses [][]byte, redactor *httpcall.Redactor) (*render.Request, error) {
	var out *render.Request
	if content != nil {
		in, err := unmarshalStored(content, owner)
		if err != nil {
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
