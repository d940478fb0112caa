package sagastore

import (
	"fmt"

	"github.com/ebbline/ebb/internal/seal"
	"github.com/ebbline/ebb/saga"
)

// sealed encrypts event data for storage. It returns data unchanged if the keyring is empty.
func sealed(ring seal.Ring, data []byte, event saga.ID) []byte {
	if data == nil {
		return nil
	}
	text, err := ring.Seal(data, event.String())
	if err != nil { // no key
		return data
	}
	return []byte(text)
}

// opened returns the plaintext of stored event data. It returns a *seal.KeyError if the key is
// missing.
func (s *Store) opened(data []byte, isSealed bool, event saga.ID) ([]byte, error) {
	if !isSealed || data == nil {
		return data, nil
	}
	plain, err := s.cfg.Ring.Open(string(data), event.String())
	if err != nil {
		return nil, fmt.Errorf("the stored event: %w", err)
	}
	return plain, nil
}
