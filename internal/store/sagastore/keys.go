package sagastore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/keyring"
)

// Keys encrypts and decrypts stored data, and holds the secret from which idempotency keys are derived.
type Keys struct{ *core }

// encryptEvent encrypts event data for storage. It returns data unchanged if the keyring is empty.
func encryptEvent(keys keyring.Keyring, data []byte, event saga.ID) []byte {
	if data == nil {
		return nil
	}
	text, err := keys.Encrypt(data, event.String())
	if err != nil { // no key
		return data
	}
	return []byte(text)
}

// decryptEvent returns the plaintext of stored event data. It returns a *keyring.KeyError if the
// key is missing.
func (k *Keys) decryptEvent(data []byte, isEncrypted bool, event saga.ID) ([]byte, error) {
	if !isEncrypted || data == nil {
		return data, nil
	}
	plain, err := k.cfg.Keyring.Decrypt(string(data), event.String())
	if err != nil {
		return nil, fmt.Errorf("decrypt stored event: %w", err)
	}
	return plain, nil
}

// DecryptEvent returns the plaintext of an encrypted ebb.events.body. It returns a *keyring.KeyError if the
// key is missing.
func (k *Keys) DecryptEvent(body []byte, event saga.ID) ([]byte, error) {
	return k.decryptEvent(body, true, event)
}

// DecryptionFailure returns the result of an attempt that was not sent, because its data could not be decrypted.
func DecryptionFailure(err error) saga.Result {
	code := saga.ReasonMisconfigured
	if _, missing := errors.AsType[*keyring.KeyError](err); missing {
		code = saga.ReasonNoEncryptionKey
	}
	return saga.Result{Outcome: saga.OutcomeMisconfigured, Code: code, Reason: err.Error(), Outage: true}
}

// EncryptsData reports whether new events, requests and responses are stored encrypted.
func (k *Keys) EncryptsData() bool { return !k.cfg.Keyring.IsZero() }

// CheckKey returns an error that wraps a *keyring.KeyError if this process lacks the key of the newest stored event.
//
// A command calls it before it stores events. It may run in a shell without the services' keys, and would then store
// them unencrypted, or with a key that the services lack.
//
// No setting says which key is in use, so none can go stale. Once the services have stored an event
// with another key, or with none, the check follows them.
//
// The check covers neither the services nor a response that an operator supplies, and a recovery
// with --accept-loss skips it. It passes if no event has been stored since encryption was turned
// on, or if the command has the services' key but lists another one first.
func (k *Keys) CheckKey(ctx context.Context) error {
	var id [16]byte
	var body []byte
	var isEncrypted bool
	err := k.pool.QueryRow(ctx, "SELECT id, body, encrypted FROM ebb.events WHERE body IS NOT NULL ORDER BY created_at DESC, id DESC LIMIT 1").
		Scan(&id, &body, &isEncrypted)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read the newest event: %w", err)
	}
	_, err = k.decryptEvent(body, isEncrypted, saga.ID(id))
	if missing, ok := errors.AsType[*keyring.KeyError](err); ok {
		return fmt.Errorf("cannot store events, because the newest one is %w. "+
			"If the services no longer use it, try again once they have stored a new event", missing)
	}
	return nil // a corrupt event says nothing about the keys
}

// A body is a request, or the header or body of a response. Its stored form tells whether it is encrypted, so it can be
// copied as it is between ebb.requests, ebb.calls, step events and checkpoints.
const (
	// bodyMarker starts every stored form that differs from its body. The output of keyring.Seal follows it.
	bodyMarker = "\x00ebb:"
	// escapeMarker precedes an unencrypted body that itself starts with bodyMarker, as a hostile response might.
	escapeMarker = bodyMarker + ":"
)

// IsEncryptedSQL returns an SQL condition that is true if column holds an encrypted request or response.
func IsEncryptedSQL(column string) string {
	startsWith := func(prefix string) string {
		return fmt.Sprintf("substring(%s FOR %d) = decode('%x', 'hex')", column, len(prefix), prefix)
	}
	return "(" + startsWith(bodyMarker) + " AND NOT " + startsWith(escapeMarker) + ")"
}

// bodyRow returns the associated data of a saga's bodies.
func bodyRow(id saga.ID) string { return id.String() + " body" }

// encryptBody returns the stored form of a body of a saga. Every body passes through it on its way to the
// database or to Kafka.
func (u *unitOfWork) encryptBody(body []byte, id saga.ID) []byte {
	if len(body) == 0 || u.rows.restored && bytes.HasPrefix(body, []byte(bodyMarker)) { // see DecryptStep
		return body
	}
	return u.store.keys.EncryptBody(body, id)
}

// EncryptBody is the inverse of DecryptBody.
func (k *Keys) EncryptBody(body []byte, id saga.ID) []byte {
	sealed, err := k.cfg.Keyring.Seal(body, bodyRow(id))
	switch {
	case err == nil:
		return slices.Concat([]byte(bodyMarker), sealed)
	case bytes.HasPrefix(body, []byte(bodyMarker)):
		return slices.Concat([]byte(escapeMarker), body)
	}
	return body // there is no key
}

// DecryptBody returns the plaintext of a saga's stored request, response header or response body, which need not be
// encrypted. It returns a *keyring.KeyError if the key is missing.
func (k *Keys) DecryptBody(stored []byte, id saga.ID) ([]byte, error) {
	if body, isEscaped := bytes.CutPrefix(stored, []byte(escapeMarker)); isEscaped {
		return body, nil
	}
	sealed, isEncrypted := bytes.CutPrefix(stored, []byte(bodyMarker))
	if !isEncrypted {
		return stored, nil
	}
	body, err := k.cfg.Keyring.Open(sealed, bodyRow(id))
	if err != nil {
		return nil, fmt.Errorf("decrypt stored request or response: %w", err)
	}
	return body, nil
}

// decryptExchange returns x with its header and body decrypted.
func (k *Keys) decryptExchange(x Exchange, id saga.ID) (Exchange, error) {
	var err error
	x.Header, err = k.DecryptBody(x.Header, id)
	if err != nil {
		return Exchange{}, err
	}
	x.Body, err = k.DecryptBody(x.Body, id)
	return x, err
}

// DecryptStep returns p with the bodies of its step event decrypted. A key that is lost for good must not cost a result,
// so a body that cannot be decrypted stays as it is, and Restore stores it unchanged.
func (k *Keys) DecryptStep(p LostStep) LostStep {
	decrypt := func(stored []byte) []byte {
		body, err := k.DecryptBody(stored, p.Saga)
		if err != nil {
			return stored
		}
		return body
	}
	p.Request = decrypt(p.Request)
	p.Undo = decrypt(p.Undo)
	if p.Response != nil {
		p.Response = &Response{Status: p.Response.Status, Body: decrypt(p.Response.Body)}
	}
	return p
}

// StoredForms calls the function StoredForms with the store's database and keyring.
func (k *Keys) StoredForms(ctx context.Context, id string) ([]string, error) {
	return StoredForms(ctx, k.pool, k.cfg.Keyring, id)
}

// IsStoredForm reports whether a value of ebb.events.customer or ebb.events.search stands for id.
func (k *Keys) IsStoredForm(stored, id string) bool {
	return slices.Contains(storedForms(k.cfg.Keyring, id), stored)
}
