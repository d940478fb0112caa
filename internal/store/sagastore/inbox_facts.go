package sagastore

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/keyring"
)

// hashPrefix precedes a keyed hash in the columns customer and search. hashesEnd sorts after all
// of them.
const hashPrefix, hashesEnd = "hmac:", "hmac;"

// facts holds the fact columns of ebb.events. The zero value is all NULL.
type facts struct {
	amount             pgtype.Numeric
	currency, customer pgtype.Text
	search             []string
}

// factsOf returns the facts in the body of a create event, in their stored form.
func (in *Inbox) factsOf(aggregate string, body []byte) (f facts) {
	found := in.catalog.sourceSet().Get(aggregate).Facts(body)
	if found.Amount != "" {
		_ = f.amount.Scan(found.Amount) // a valid decimal
	}
	f.currency = pgtype.Text{String: found.Currency, Valid: found.Currency != ""}
	if found.Customer != "" {
		f.customer = pgtype.Text{String: storedForms(in.cfg.Keyring, found.Customer)[0], Valid: true}
	}
	for _, id := range found.Search {
		f.search = append(f.search, storedForms(in.cfg.Keyring, id)[0])
	}
	return f
}

// writeFacts writes the leading columns of ebb.new_event.
func (u *unitOfWork) writeFacts(w *table, e *Event) {
	var f facts
	isCreate := u.store.catalog.kindOf(e) == saga.Create
	if isCreate {
		f = u.store.inbox.factsOf(e.Aggregate.Type, e.Body)
	}
	w.bool(isCreate)
	w.numeric(f.amount)
	w.optionalText(f.currency)
	w.optionalText(f.customer)
	w.texts(f.search)
}

// storedForms returns the form in which new events store id, followed by the forms that events
// from before a key was added may have.
func storedForms(keys keyring.Keyring, id string) (forms []string) {
	for _, hash := range keys.Hashes(id) {
		forms = append(forms, hashPrefix+hash)
	}
	return append(forms, id)
}

// StoredForms returns the values that stand for a customer or search ID in ebb.events.customer and
// ebb.events.search: a keyed hash per key, and the ID itself.
//
// If some customer IDs were hashed with a key that is not in the keyring, it returns the forms
// together with a *keyring.KeyError, because matching them may miss events.
func StoredForms(ctx context.Context, db pgsession.Database, keys keyring.Keyring, id string) ([]string, error) {
	forms := storedForms(keys, id)
	for after := hashPrefix; ; { // one index lookup per key
		// CollectRows returns the error
		rows, _ := db.Query(ctx, "SELECT customer FROM ebb.events WHERE customer > $1 AND customer < $2 AND encrypted ORDER BY customer LIMIT 1",
			after, hashesEnd)
		next, err := pgx.CollectRows(rows, pgx.RowTo[string])
		if err != nil {
			return nil, fmt.Errorf("read customer hashes: %w", err)
		}
		if len(next) == 0 {
			return forms, nil
		}
		key, _, _ := strings.Cut(strings.TrimPrefix(next[0], hashPrefix), ":")
		if !slices.ContainsFunc(forms[:len(forms)-1], func(form string) bool { return strings.HasPrefix(form, hashPrefix+key+":") }) {
			return forms, fmt.Errorf("customer IDs are %w", &keyring.KeyError{ID: key})
		}
		after = hashPrefix + key + ";"
	}
}
