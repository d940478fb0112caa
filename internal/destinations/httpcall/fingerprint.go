package httpcall

import (
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
	"sync"

	"github.com/ebbline/ebb/internal/destinations/config"
)

// A fingerprint is stored in the database, and the credential may be a weak password (G13). It is
// therefore slow to compute, and so short that many passwords share it.
const (
	fingerprintIterations = 50_000
	fingerprintBytes      = 4
)

// fingerprintCache holds the fingerprint of the latest credential.
type fingerprintCache struct {
	mu          sync.Mutex
	credential  []string
	fingerprint string
}

// Fingerprint returns a short, non-empty value that changes when the destination's configured
// credential does. A new OAuth 2.0 access token or AWS session token does not change it.
func (s *Sender) Fingerprint() string {
	live, err := s.cfg.Resolve()
	if err != nil {
		return "unresolved" // Send reports the error
	}
	return s.fingerprint(live)
}

func (s *Sender) fingerprint(live *config.Connection) string {
	credential := credentialOf(live)
	if len(credential) == 0 {
		return "none"
	}
	c := &s.fingerprints
	c.mu.Lock()
	defer c.mu.Unlock()
	if slices.Equal(credential, c.credential) {
		return c.fingerprint
	}
	salt := []byte("ebb credential of " + s.cfg.Destination)
	sum, err := pbkdf2.Key(sha256.New, strings.Join(credential, "\n"), salt, fingerprintIterations, sha256.Size)
	if err != nil {
		panic(err) // only invalid parameters fail, and these are constant
	}
	c.credential = credential
	c.fingerprint = hex.EncodeToString(sum[:fingerprintBytes])
	return c.fingerprint
}

// credentialOf returns the configured values by which the destination identifies the caller.
func credentialOf(live *config.Connection) []string {
	var values []string
	switch {
	case live.OAuth2 != nil:
		values = []string{live.OAuth2.ClientID, live.OAuth2.ClientSecret}
	case live.AWS != nil:
		values = []string{live.AWS.AccessKeyID}
	case live.Value != "":
		values = []string{live.Value}
	}
	if live.TLS.Cert != "" {
		values = append(values, live.TLS.Cert)
	}
	return values
}
