package endpoint

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/expr"
	"github.com/ebbline/ebb/internal/destinations/httpcall"
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// downstreamReads holds, for each destination that reads another's responses through from, the values
// that it reads.
type downstreamReads [][]*config.Ref

// downstream is like readDownstream, but caches the result for a second, and keeps it after an error.
func (e *Endpoint) downstream(ctx context.Context) downstreamReads {
	e.downstreamMu.Lock()
	defer e.downstreamMu.Unlock()
	if time.Since(e.downstreamReadsAt) < time.Second {
		return e.downstreamReads
	}
	reads, err := e.readDownstream(ctx)
	e.downstreamReadsAt = time.Now()
	if err != nil {
		e.cfg.Logger.WarnContext(ctx, "failed to load destinations", "error", err)
		return e.downstreamReads
	}
	e.downstreamReads = reads
	return reads
}

// readDownstream returns what other destinations, at their latest versions, read from this destination's
// responses under any of its names.
func (e *Endpoint) readDownstream(ctx context.Context) (downstreamReads, error) {
	versions, err := e.cfg.Store.Versions(ctx)
	if err != nil {
		return nil, err
	}
	latest := sagastore.Latest(versions)
	names := sagastore.Lineage(latest, e.cfg.Live.Name)
	var out downstreamReads
	for _, v := range latest {
		if !slices.ContainsFunc(v.Rules.After, func(name string) bool { return slices.Contains(names, name) }) {
			continue
		}
		other, err := e.parse(v)
		if err != nil {
			continue // a newer release registered it
		}
		for _, name := range names {
			out = append(out, other.ReadFrom(name))
		}
	}
	return out, nil
}

// undoIdentifiers returns the identifiers that the undo of a route reads from a response.
func undoIdentifiers(s *config.Spec, route int, response render.Response) []render.Identifier {
	undo := s.Undo(route)
	switch {
	case s.Handler && undo != nil && !undo.ByKey: // Undo gets the whole output
		return response.BodyIdentifiers()
	case undo == nil:
		return nil
	case undo.Reads(expr.Body):
		return response.BodyIdentifiers()
	}
	return response.UndoIdentifiers(undo)
}

// identityOf returns the identity of a response. undos holds the identifiers of each undo that may read it.
func identityOf(response render.Response, undos [][]render.Identifier, downstream downstreamReads, vendorID string) sagastore.Identity {
	var out sagastore.Identity
	for _, ids := range undos {
		out = addIdentifiers(out, ids)
	}
	for _, refs := range downstream {
		out = addIdentifiers(out, response.Identifiers(refs))
	}
	if vendorID != "" {
		out = addIdentifiers(out, []render.Identifier{{Member: "id", Value: vendorID}})
	}
	// A record's own ID identifies it, whatever the rest of the response says.
	for _, id := range response.Identifiers([]*config.Ref{config.RecordID}) {
		if slices.Contains(out.Values(), identifierText(id)) {
			out = addIdentifiers(out, []render.Identifier{id})
		}
	}
	return out
}

func identifierText(id render.Identifier) string { return id.Member + "=" + id.Value }

// addIdentifiers adds a set to the identity, unless it is empty or already there.
func addIdentifiers(identity sagastore.Identity, ids []render.Identifier) sagastore.Identity {
	set := make([]string, len(ids))
	for i, id := range ids {
		set[i] = identifierText(id)
	}
	if len(set) == 0 || slices.ContainsFunc(identity, func(other []string) bool { return slices.Equal(other, set) }) {
		return identity
	}
	return append(identity, set)
}

// identity returns the identity of a response to the step, given what other destinations read from it.
// Nothing reads the response to an undo, so only its vendor ID counts.
func (e *Endpoint) identity(t target, response render.Response, downstream downstreamReads, vendorID string) sagastore.Identity {
	if t.Dir == saga.Undo {
		return identityOf(response, nil, nil, vendorID)
	}
	undos := [][]render.Identifier{undoIdentifiers(t.spec, t.Route, response)}
	if live := e.cfg.Live; live.Hash != t.spec.Hash { // a retry sends the corrected undo
		undos = append(undos, undoIdentifiers(live, live.SameRoute(t.spec, t.Route), response))
	}
	return identityOf(response, undos, downstream, vendorID)
}

// exchangeIdentity returns the identity of x if its response is about the step's own request. An error
// may name another request, as may a record that a lookup has not accepted.
func (e *Endpoint) exchangeIdentity(ctx context.Context, t target, x httpcall.Exchange, vendorID string) sagastore.Identity {
	if x.Outcome != saga.OutcomeSucceeded && x.Outcome != saga.OutcomePending && x.Outcome != saga.OutcomeUnmatched {
		return nil
	}
	return e.identity(t, x.Response, e.downstream(ctx), vendorID)
}

// Review is what the destination files make of a response that an operator has supplied for a step.
type Review struct {
	Identity sagastore.Identity
	// VendorID is the value of callback.id, if any.
	VendorID string
	// Contradicts reports whether the result rules say that the response is not a success.
	Contradicts bool
	// Missing names a value that the response lacks, although the undo or a later step reads it.
	Missing string
}

// ReviewResponse examines an unmasked response that an operator has supplied for a step.
func (r *Reviser) ReviewResponse(ctx context.Context, step sagastore.OpenStep, response sagastore.Response) (Review, error) {
	e, t, err := r.openResolved(ctx, step)
	if err != nil {
		return Review{}, err
	}
	downstream, err := r.downstream(ctx, e)
	if err != nil {
		return Review{}, err
	}
	x := httpcall.Exchange{Response: render.NewResponse(response.Status, nil, response.Body), Complete: true}
	review := Review{VendorID: t.vendorID(x)}
	review.Identity = e.identity(t, x.Response, downstream, review.VendorID)
	if t.pinned != nil && !t.spec.Handler {
		review.Contradicts = t.contradictsSuccess(x.Response)
	}
	review.Missing = x.Response.Missing(responseReads(t.Dir, t.spec.Undo(t.Route), downstream))
	if latest := e.latestUndo(t.spec, t.Route); review.Missing != "" && latest != nil { // it may have been corrected
		review.Missing = x.Response.Missing(responseReads(t.Dir, latest, downstream))
	}
	return review, nil
}

// NeededFields returns the paths of the fields that the step's undo or a later step reads from its response, such as
// "transaction.id". No file names the fields that a Go handler reads, so they are described in words.
func (r *Reviser) NeededFields(ctx context.Context, step sagastore.OpenStep) ([]string, error) {
	e, t, err := r.openResolved(ctx, step)
	if err != nil {
		return nil, err
	}
	downstream, err := r.downstream(ctx, e)
	if err != nil {
		return nil, err
	}
	fields := []string{}
	if own := t.spec.Undo(t.Route); t.Dir == saga.Do && t.spec.Handler && own != nil && !own.ByKey {
		fields = append(fields, "the output of the handler's Do")
	}
	undo := cmp.Or(e.latestUndo(t.spec, t.Route), t.spec.Undo(t.Route))
	for _, ref := range responseReads(t.Dir, undo, downstream) {
		if ref.Path.Fields() != "" {
			fields = append(fields, ref.Path.Fields())
		}
	}
	slices.Sort(fields)
	return slices.Compact(fields), nil
}

// downstream is like e.readDownstream, but reads only once.
func (r *Reviser) downstream(ctx context.Context, e *Endpoint) (downstreamReads, error) {
	if reads, found := r.reads[e]; found {
		return reads, nil
	}
	reads, err := e.readDownstream(ctx)
	if err != nil {
		return nil, err
	}
	r.reads[e] = reads
	return reads, nil
}

// openResolved returns the endpoint and the target of a step that an operator resolves.
func (r *Reviser) openResolved(ctx context.Context, step sagastore.OpenStep) (*Endpoint, target, error) {
	e, err := r.endpoint(ctx, step.Dest)
	if err != nil {
		return nil, target{}, err
	}
	if _, err := e.decodeRequest(step.Claimed); err != nil {
		step.Sent = false // an unreadable request must not keep an operator from resolving its step
	}
	t, err := e.openTarget(ctx, step)
	return e, t, err
}

// responseReads returns what an undo, which may be nil, and the later steps read from the response to a step.
func responseReads(dir saga.Direction, undo *config.Call, downstream downstreamReads) []*config.Ref {
	if dir == saga.Undo {
		return nil
	}
	reads := slices.Concat(downstream...)
	if undo != nil {
		reads = slices.Concat(undo.ReadsResponse, reads)
	}
	return reads
}

// IdentifyRestored returns the identity of the masked response to a do step that a recovery has found
// in a step event. It uses the undos of all routes, because the step's version may be unknown.
func (r *Reviser) IdentifyRestored(ctx context.Context, dest string, response sagastore.Response) (sagastore.Identity, error) {
	e, err := r.endpoint(ctx, dest)
	if err != nil {
		return nil, err
	}
	restored := render.NewResponse(response.Status, nil, response.Body)
	var undos [][]render.Identifier
	for route := range e.cfg.Live.Routes {
		undos = append(undos, undoIdentifiers(e.cfg.Live, route, restored))
	}
	return identityOf(restored, undos, e.downstream(ctx), ""), nil
}
