package inspect

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/destinations/httpcall"
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

const (
	// maxBodySize is the maximum size of a request or response to read. Larger ones are omitted,
	// because a truncated body cannot be masked.
	maxBodySize = 64 << 10
	// maxResponses is the number of latest attempts per step whose responses are read. A step can have
	// many attempts after an outage.
	maxResponses = 20
	// maxDisplayLength is the length to which requests and responses are truncated.
	maxDisplayLength = 4 << 10
)

// masks holds the redaction rules of the destination files.
type masks struct {
	all    []*sagastore.Version
	latest map[string]*sagastore.Version
	// origins selects, by destination, the parts of requests and responses that flow into redacted fields.
	origins map[string][]config.Path
}

func loadMasks(ctx context.Context, from Versions) (masks, error) {
	list, err := from.Versions(ctx)
	return masks{all: list, latest: sagastore.Latest(list), origins: originsOf(list)}, err
}

// originsOf returns masks.origins. Every version counts, so that a change of a file does not reveal an older value. A
// file that cannot be parsed masks everything that it may read.
func originsOf(versions []*sagastore.Version) map[string][]config.Path {
	origins := map[string][]config.Path{}
	for _, v := range versions {
		file, err := parsedFile(v)
		if err != nil {
			for _, name := range v.Rules.After {
				origins[name] = append(origins[name], config.WholeDocument)
			}
			continue
		}
		for name, paths := range file.origins.Bodies {
			origins[name] = append(origins[name], paths...)
		}
	}
	// A step can read a response that was stored under another name of its destination.
	shared := maps.Clone(origins)
	for _, v := range versions {
		for _, former := range v.FormerNames {
			shared[former] = slices.Concat(shared[former], origins[v.Name])
			shared[v.Name] = slices.Concat(shared[v.Name], origins[former])
		}
	}
	return shared
}

// fileKey identifies a destination file by its content.
type fileKey struct{ name, source string }

// destinationFile is a parsed file with the origins of its redacted fields.
type destinationFile struct {
	*config.Spec
	origins config.Origins
}

// parsedFiles maps a fileKey to its destinationFile, because live pages cannot parse every version each second.
var parsedFiles sync.Map

// parsedFile returns a version's file, which callers share and must not change.
func parsedFile(v *sagastore.Version) (destinationFile, error) {
	key := fileKey{v.Name, string(v.Source)}
	if file, ok := parsedFiles.Load(key); ok {
		return file.(destinationFile), nil
	}
	spec, err := config.ParseStored(v.Name, v.Source)
	if err != nil {
		return destinationFile{}, fmt.Errorf("this release cannot parse %s version %d", v.Name, v.Version)
	}
	file := destinationFile{Spec: spec, origins: spec.RedactedOrigins()}
	parsedFiles.Store(key, file)
	return file, nil
}

// show returns the masked request and responses of a step pinned to the given version. It withholds
// both if the redaction rules are unknown.
func (m masks) show(x *exchange, destination string, pinned *sagastore.Version) *sagastore.StepDetails {
	out := &sagastore.StepDetails{Attempts: []sagastore.AttemptView{}}
	if x == nil {
		return out
	}
	out.Attempts = append(out.Attempts, x.attempts...)
	request, err := m.mask(x, pinned, m.latest[destination])
	for i, response := range x.responseBodies {
		if err == nil {
			out.Attempts[i].Response = text(response)
		} else if response.size > 0 {
			out.Attempts[i].Response = "not shown: " + err.Error()
		}
	}
	out.Request = request
	return out
}

// mask applies the versions' redaction rules. It masks the responses in place and returns the
// masked request.
func (m masks) mask(x *exchange, versions ...*sagastore.Version) (*sagastore.RequestView, error) {
	request, err := m.apply(x, versions...)
	switch {
	case err != nil:
		return nil, err
	case request != nil:
		return requestOf(*request), nil
	case x.request.size > 0:
		return &sagastore.RequestView{Body: text(x.request)}, nil
	}
	return nil, nil
}

// apply is mask without formatting. Stored requests and responses must pass through it before they
// are shown, searched or compared, unless nothing is redacted.
func (m masks) apply(x *exchange, versions ...*sagastore.Version) (*render.Request, error) {
	var rules []config.Redact
	for _, v := range versions {
		if v == nil {
			return nil, errors.New("destination version is not registered")
		}
		file, err := parsedFile(v)
		if err != nil {
			return nil, err
		}
		rules = append(rules, file.Redact, config.Redact{Body: m.origins[v.Name]})
	}
	redactor := httpcall.NewRedactor(rules...)
	if x.forward != nil {
		// An undo may repeat a redacted value of the forward call under another name.
		if _, err := x.forward.maskWith(redactor); err != nil {
			return nil, err
		}
	}
	return x.maskWith(redactor)
}

func (x *exchange) maskWith(redactor *httpcall.Redactor) (*render.Request, error) {
	if x.err != nil {
		return nil, x.err
	}
	for _, response := range x.responseBodies { // the request, or an earlier response, may hold the same value
		redactor.LearnResponse(response.content)
	}
	for _, content := range x.otherRequests { // their responses may echo a value that was not redacted yet
		if _, err := endpoint.MaskedRequest(x.owner, content, nil, redactor); err != nil {
			return nil, err
		}
	}
	responses := make([][]byte, len(x.responseBodies))
	for i, r := range x.responseBodies {
		responses[i] = r.content
	}
	request, err := endpoint.MaskedRequest(x.owner, x.request.content, responses, redactor)
	for i := range responses {
		x.responseBodies[i].content = responses[i]
	}
	return request, err
}

func requestOf(r render.Request) *sagastore.RequestView {
	if subject, ok := r.UndoSubject(); ok {
		r.Body = subject
	}
	out := &sagastore.RequestView{Method: r.Method, URL: r.URL, Headers: map[string]string{}, Body: text(body{r.Body, len(r.Body)})}
	for _, h := range r.Header {
		out.Headers[h.Name] = strings.TrimPrefix(out.Headers[h.Name]+", "+h.Value, ", ")
	}
	return out
}

// text formats a body for display.
func text(b body) string {
	if b.content == nil && b.size > 0 {
		return fmt.Sprintf("%d bytes, too large to display", b.size)
	}
	return truncate(strings.ToValidUTF8(string(b.content), "\uFFFD"), maxDisplayLength)
}

// truncate truncates text to limit bytes. If it truncates, it appends the original length.
func truncate(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	for !utf8.RuneStart(text[limit]) {
		limit--
	}
	return text[:limit] + fmt.Sprintf("… (%d bytes)", len(text))
}
