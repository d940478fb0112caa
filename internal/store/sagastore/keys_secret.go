package sagastore

import (
	"context"
	"fmt"

	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/saga"
)

// ReadKeySecret returns the secret from which the installation derives its idempotency keys.
func ReadKeySecret(ctx context.Context, db pgsession.Database) (saga.KeySecret, error) {
	var secret []byte
	if err := db.QueryRow(ctx, "SELECT secret FROM ebb.key_secret").Scan(&secret); err != nil {
		return saga.KeySecret{}, fmt.Errorf("read ebb.key_secret: %w", err)
	}
	return saga.KeySecret(secret), nil
}

// RenewUnusedKeySecret gives a temporary copy of a database a secret of its own. It must precede [Open]. It does nothing if
// the database has sagas, whose keys must never change.
func RenewUnusedKeySecret(ctx context.Context, db pgsession.Execer) error {
	_, err := db.Exec(ctx, "UPDATE ebb.key_secret SET secret = sha256(uuid_send(gen_random_uuid())) WHERE NOT EXISTS (SELECT FROM ebb.sagas)")
	if err != nil {
		return fmt.Errorf("renew ebb.key_secret: %w", err)
	}
	return nil
}

// KeySecret is like ReadKeySecret but reads the secret only once. Only the start of a recovery can
// change it, and no service outlives that.
func (k *Keys) KeySecret(ctx context.Context) (saga.KeySecret, error) {
	return k.loadKeySecret(ctx, k.pool)
}

func (k *Keys) loadKeySecret(ctx context.Context, db pgsession.Database) (saga.KeySecret, error) {
	if cached := k.keySecret.Load(); cached != nil {
		return *cached, nil
	}
	secret, err := ReadKeySecret(ctx, db)
	if err != nil {
		return secret, err
	}
	k.keySecret.Store(&secret)
	return secret, nil
}
