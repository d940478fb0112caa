package sagastore

import (
	"fmt"

	"github.com/ebbline/ebb/internal/seal"
	"github.com/ebbline/ebb/saga"
)

// sealed returns data of an event as it is stored: encrypted, if the ring has a key.
func sealed(ring seal.Ring, data []byte, event saga.ID) []byte {
	if data == nil {
		return nil
	}
	text, err := ring.Seal(data, event.String())
	if err != nil { // there is no key
		return data
	}
	return []byte(text)
}

// opened returns data of an event as it was read from Kafka. A key that is missing gives a *seal.KeyError.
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
