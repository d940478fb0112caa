package saga

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
)

// KeySecret is the random secret from which an installation derives its idempotency keys. Without
// it, a key cannot be computed from the saga ID or from other keys.
//
// Keys are encrypted saga IDs, and not hashes, so that a search or a callback finds the saga of a
// key without an index. The secret is created with the schema, so every backup has it. It is also
// published to Kafka, so it survives the loss of the database. A configured secret would be copied
// to staging with the other settings.
type KeySecret [32]byte

// Key returns the Idempotency-Key shared by all attempts of a step's nth request, counting from 1
// (G4). It is a UUID because many destinations accept nothing else, ignore case, or compare only 36
// characters. It has the version and variant of id, and its other 122 bits are encrypted.
func (s KeySecret) Key(id ID, dest string, dir Direction, n int) string {
	return permute(id, s.block(dest, dir, n).Encrypt).String()
}

// SagaID is the inverse of Key. For a key of another request or installation, it returns an ID that
// no saga has.
func (s KeySecret) SagaID(key ID, dest string, dir Direction, n int) ID {
	return permute(key, s.block(dest, dir, n).Decrypt)
}

// block returns the cipher for the nth requests of a destination and direction.
func (s KeySecret) block(dest string, dir Direction, n int) cipher.Block {
	mac := hmac.New(sha256.New, s[:])
	mac.Write(fmt.Appendf(nil, "%s %s %d", dest, dir, max(n, 1)))
	block, _ := aes.NewCipher(mac.Sum(nil)) // fails only for an invalid key length
	return block
}

// permute applies crypt until the result has the version and variant of id, 64 times on average.
// This is cycle walking, which restricts a permutation to a subset and keeps it invertible.
func permute(id ID, crypt func(dst, src []byte)) ID {
	out := id
	for {
		crypt(out[:], out[:])
		if out[6]>>4 == id[6]>>4 && out[8]>>6 == id[8]>>6 {
			return out
		}
	}
}
