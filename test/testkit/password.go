package testkit

import (
	"context"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// rehashPassword stores the password in dsn again, with one round of hashing instead of 4,096. A
// client repeats those rounds for each connection, which took an eighth of the processor time of an
// end-to-end test. The password is random, so the rounds do not make it any harder to guess.
//
// RFC 5802 defines the keys, and RFC 5803 the format. Only PostgreSQL 16 and later have a setting
// for the rounds.
func rehashPassword(ctx context.Context, dsn string) error {
	const rounds = 1
	cfg, err := pgx.ParseConfig(dsn)
	if err != nil {
		return err
	}
	salt := []byte(rand.Text())
	salted, err := pbkdf2.Key(sha256.New, cfg.Password, salt, rounds, sha256.Size)
	if err != nil {
		return err
	}
	deriveKey := func(name string) []byte {
		mac := hmac.New(sha256.New, salted)
		mac.Write([]byte(name))
		return mac.Sum(nil)
	}
	storedKey := sha256.Sum256(deriveKey("Client Key"))
	encode := base64.StdEncoding.EncodeToString
	secret := fmt.Sprintf("SCRAM-SHA-256$%d:%s$%s:%s", rounds, encode(salt), encode(storedKey[:]), encode(deriveKey("Server Key")))
	return exec(ctx, dsn, "ALTER ROLE CURRENT_USER PASSWORD '"+secret+"'")
}
