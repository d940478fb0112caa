// Package keyring encrypts data at rest with AES-256-GCM and a keyring.
//
// # Model
//
//	Ring ── first key ──▶ Seal   "<key ID>:<nonce and ciphertext>"
//	     └─ every key ──▶ Open   selected by key ID
//
// A key is 32 base64-encoded bytes. Its ID is a prefix of its SHA-256 hash, so keys need no names.
// To rotate keys, put the new key first and keep the old one until the data encrypted with it is no
// longer needed.
//
// # Invariants
//
//   - The row is authenticated as associated data, so ciphertext for one row cannot be decrypted
//     for another.
//   - Errors never contain keys or plaintext.
//   - A Ring prints as "[redacted]".
//
// # Failure behavior
//
// Seal fails only if there is no key (ErrNoKey). Open returns a *KeyError if the keyring lacks the
// key, which a configuration change can fix, and ErrCorrupt if the ciphertext is corrupt or belongs
// to another row.
package keyring
