package sagastore

import (
	"fmt"

	"github.com/ebbline/ebb/internal/keyring"
	"github.com/ebbline/ebb/saga"
)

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
func (s *Store) decryptEvent(data []byte, isEncrypted bool, event saga.ID) ([]byte, error) {
	if !isEncrypted || data == nil {
		return data, nil
	}
	plain, err := s.cfg.Keyring.Decrypt(string(data), event.String())
	if err != nil {
		return nil, fmt.Errorf("decrypt stored event: %w", err)
	}
	return plain, nil
}

// DecryptEvent returns the plaintext of an encrypted ebb.events.body. It returns a *keyring.KeyError if the
// key is missing.
func (s *Store) DecryptEvent(body []byte, event saga.ID) ([]byte, error) {
	return s.decryptEvent(body, true, event)
}

// EncryptsEvents reports whether new events are stored encrypted.
func (s *Store) EncryptsEvents() bool { return !s.cfg.Keyring.IsZero() }
