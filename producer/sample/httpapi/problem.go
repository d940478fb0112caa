package httpapi

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"regexp"
	"strings"

	"github.com/google/uuid"

	"github.com/ebbline/ebb/internal/parse/jsondoc"
	"github.com/ebbline/ebb/producer/sample/order"
)

// kind is a problem type. Its URI must not change, because clients branch on it.
type kind struct {
	name   string // last segment of the type URI
	status int
	title  string
}

func (k kind) uri() string { return "urn:ebb:problem:" + k.name }

// Problem types, documented in producer/sample/README.md.
var (
	malformedBody     = kind{"malformed", http.StatusBadRequest, "Malformed request body"}
	invalidRequest    = kind{"invalid", http.StatusBadRequest, "Invalid request"}
	crossOrigin       = kind{"cross-origin", http.StatusForbidden, "Cross-origin request rejected"}
	forbidden         = kind{"forbidden", http.StatusForbidden, "Permission denied"}
	notFound          = kind{"not-found", http.StatusNotFound, "Not found"}
	methodNotAllowed  = kind{"method-not-allowed", http.StatusMethodNotAllowed, "Method not allowed"}
	invalidTransition = kind{"invalid-transition", http.StatusConflict, "Invalid status transition"}
	orderOpen         = kind{"order-open", http.StatusConflict, "Order is still open"}
	tooLarge          = kind{"too-large", http.StatusRequestEntityTooLarge, "Request body too large"}
	mediaType         = kind{"unsupported-media-type", http.StatusUnsupportedMediaType, "Unsupported media type"}
	keyReused         = kind{"key-reused", http.StatusUnprocessableEntity, "Idempotency key reused"}
	internalError     = kind{"internal", http.StatusInternalServerError, "Internal server error"}
	unavailable       = kind{"unavailable", http.StatusServiceUnavailable, "Order store unavailable"}
)

// problem is an RFC 9457 error response.
type problem struct {
	Type   string `json:"type"`
	Title  string `json:"title"`
	Status int    `json:"status"`
	Detail string `json:"detail"`
	// Instance identifies this occurrence. It is also logged for server errors.
	Instance string       `json:"instance"`
	Errors   []fieldError `json:"errors,omitempty"`
}

// fieldError describes an invalid field, parameter or header.
type fieldError struct {
	Field string `json:"field"`
	// Pointer locates the field in the body, as a JSON pointer in URI fragment form. It is empty
	// for fields outside the body.
	Pointer string `json:"pointer,omitempty"`
	Detail  string `json:"detail"`
}

func (k kind) problem(format string, args ...any) *problem {
	return &problem{Type: k.uri(), Title: k.title, Status: k.status, Detail: fmt.Sprintf(format, args...)}
}

func (p *problem) Error() string { return p.Detail }

// invalid returns the problem for invalid fields. inBody indicates whether they are body fields.
func invalid(inBody bool, bad []order.Problem) *problem {
	p := invalidRequest.problem("%d fields are invalid", len(bad))
	if len(bad) == 1 {
		p.Detail = "1 field is invalid"
	}
	for _, b := range bad {
		e := fieldError{Field: truncate(b.Field), Detail: b.Detail}
		if inBody && e.Field == b.Field {
			e.Pointer = pointer(b.Field)
		}
		p.Errors = append(p.Errors, e)
	}
	return p
}

// nestedField matches the paths lines[0], lines[0].NAME and metadata.NAME.
var nestedField = regexp.MustCompile(`(?s)^(?:lines\[(\d+)\]|metadata)(?:\.(.*))?$`)

// pointer returns the JSON pointer to a body field, in URI fragment form (RFC 6901).
func pointer(field string) string {
	tokens := []string{field}
	if m := nestedField.FindStringSubmatch(field); m != nil {
		tokens = []string{"metadata"}
		if m[1] != "" {
			tokens = []string{"lines", m[1]}
		}
		if strings.Contains(field, ".") {
			tokens = append(tokens, m[2])
		}
	}
	out := "#"
	for _, token := range tokens {
		out += "/" + url.PathEscape(strings.NewReplacer("~", "~0", "/", "~1").Replace(token))
	}
	return out
}

// truncate truncates a client-supplied name to a readable length.
func truncate(name string) string {
	const maxLen = 60
	if runes := []rune(name); len(runes) > maxLen {
		return string(runes[:maxLen]) + "…"
	}
	return name
}

// fail responds with the problem for err.
func (a *API) fail(w http.ResponseWriter, r *http.Request, err error) {
	instance := newInstance()
	p := a.toProblem(r.Context(), err, instance)
	if p == nil {
		return
	}
	p.Instance = instance
	if p.Status == http.StatusForbidden {
		a.cfg.Logger.WarnContext(r.Context(), "request denied", "remote", r.RemoteAddr, "path", r.URL.Path, "reason", p.Detail)
	}
	if p.Status == http.StatusServiceUnavailable {
		w.Header().Set("Retry-After", "1")
	}
	text, err := jsondoc.Marshal(p)
	if err != nil {
		panic("order API: " + err.Error()) // strings and numbers always encode
	}
	write(w, p.Status, "application/problem+json", append(text, '\n'))
}

func newInstance() string {
	id, err := uuid.NewV7()
	if err != nil {
		return "" // random source failed; omit the instance
	}
	return id.URN()
}

// toProblem converts err to a problem, exposing the message only for known error types. It returns
// nil if the client has disconnected.
func (a *API) toProblem(ctx context.Context, err error, instance string) *problem {
	var (
		own            *problem
		bad            *order.InvalidError
		missing        *order.NotFoundError
		rejected       *order.TransitionError
		open           *order.OpenError
		unavailableErr *order.UnavailableError
	)
	switch {
	case errors.As(err, &own):
		return own
	case errors.As(err, &bad):
		return invalid(true, bad.Problems)
	case errors.As(err, &missing):
		return notFound.problem("%s", missing)
	case errors.As(err, &rejected):
		return invalidTransition.problem("%s", rejected)
	case errors.As(err, &open):
		return orderOpen.problem("%s", open)
	case errors.Is(err, order.ErrKeyReused):
		return keyReused.problem("this Idempotency-Key was already used with a different method, path or body; use a new key")
	case errors.As(err, &unavailableErr):
		a.cfg.Logger.WarnContext(ctx, "order API: store unavailable", slog.Bool("in_doubt", unavailableErr.InDoubt),
			slog.Any("error", err), slog.String("instance", instance))
		if unavailableErr.InDoubt {
			return unavailable.problem(
				"lost the connection to the order store, so the change may have been stored; retry with the same Idempotency-Key")
		}
		if unavailableErr.Reason != "" {
			return unavailable.problem("%s; nothing was changed, so retry later", unavailableErr.Reason)
		}
		return unavailable.problem("the order store is unavailable and nothing was changed; retry later")
	case ctx.Err() != nil && errors.Is(err, ctx.Err()):
		return nil
	default:
		a.cfg.Logger.ErrorContext(ctx, "order API: request failed", slog.Any("error", err), slog.String("instance", instance))
		return internalError.problem("the request failed; search the order service log for this instance ID")
	}
}
