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

// hashPrefix precedes a keyed hash in the columns customer and search, as in "hmac:<key ID>:<hash>".
const hashPrefix = "hmac:"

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
	keyIDs, err := customerKeyIDs(ctx, db)
	if err != nil {
		return nil, err
	}
	forms := storedForms(keys, id)
	hashes := keys.Hashes(id)
	for _, keyID := range keyIDs {
		usesKey := func(hash string) bool { return strings.HasPrefix(hash, keyID+":") }
		if !slices.ContainsFunc(hashes, usesKey) {
			return forms, fmt.Errorf("customer IDs are %w", &keyring.KeyError{ID: keyID})
		}
	}
	return forms, nil
}

// customerKeyIDs returns the IDs of the keys with which the stored customer IDs were hashed.
//
// It needs only one index lookup per key, because the hashes of a key are adjacent in the index, and ";" is the byte
// after ":". For example, once it has found "hmac:k1:Zm9v", it continues after "hmac:k1;", which skips all other hashes
// of the key k1. In the same way, "hmac;" sorts after the hashes of all keys.
func customerKeyIDs(ctx context.Context, db pgsession.Database) ([]string, error) {
	const sql = "SELECT customer FROM ebb.events WHERE customer > $1 AND customer < $2 AND encrypted ORDER BY customer LIMIT 1"
	const afterAllHashes = "hmac;"
	var keyIDs []string
	after := hashPrefix
	for {
		rows, _ := db.Query(ctx, sql, after, afterAllHashes) // CollectRows returns the error
		next, err := pgx.CollectRows(rows, pgx.RowTo[string])
		if err != nil {
			return nil, fmt.Errorf("read customer hashes: %w", err)
		}
		if len(next) == 0 {
			return keyIDs, nil
		}
		keyID, _, _ := strings.Cut(strings.TrimPrefix(next[0], hashPrefix), ":")
		keyIDs = append(keyIDs, keyID)
		after = hashPrefix + keyID + ";"
	}
}
