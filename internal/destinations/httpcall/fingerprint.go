package httpcall

import (
	"cmp"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/hex"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/saga"
)

// A fingerprint is stored in the database, but the credential may be a weak password, and an address
// may have a token in its path (G13). It is therefore slow to compute, and so short that many
// passwords share it.
const (
	fingerprintIterations = 50_000
	fingerprintBytes      = 4
)

// Connection returns the fingerprints of the destination's configured address and credential. A new
// OAuth 2.0 access token or AWS session token changes neither.
func (s *Sender) Connection() saga.Connection {
	live, err := s.cfg.Resolve()
	if err != nil {
		return saga.Connection{Address: saga.Unresolved, Credential: saga.Unresolved} // Send reports the error
	}
	return s.connection(live)
}

func (s *Sender) connection(live *config.Connection) saga.Connection {
	return saga.Connection{
		Address:    s.address.of(addressOf(live.BaseURL), "address", s.cfg.Destination),
		Credential: s.credential.of(credentialOf(live), "credential", s.cfg.Destination),
	}
}

// fingerprintCache holds the fingerprint of the latest values.
type fingerprintCache struct {
	mu          sync.Mutex
	values      []string
	fingerprint string
}

// of returns the fingerprint of values, which are the given part of a destination's connection.
func (c *fingerprintCache) of(values []string, part, destination string) string {
	if len(values) == 0 {
		return "none"
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if slices.Equal(values, c.values) {
		return c.fingerprint
	}
	salt := []byte("ebb " + part + " of " + destination)
	sum, err := pbkdf2.Key(sha256.New, strings.Join(values, "\n"), salt, fingerprintIterations, sha256.Size)
	if err != nil {
		panic(err) // only invalid parameters fail, and these are constant
	}
	c.values = values
	c.fingerprint = hex.EncodeToString(sum[:fingerprintBytes])
	return c.fingerprint
}

var defaultPorts = map[string]string{"http": "80", "https": "443"}

// addressOf returns the parts of a base URL, which are the same however that URL is spelled.
func addressOf(base *url.URL) []string {
	if base == nil { // a Go handler has none
		return nil
	}
	port := cmp.Or(base.Port(), defaultPorts[base.Scheme])
	return []string{base.Scheme, strings.ToLower(base.Hostname()), port, strings.TrimSuffix(base.Path, "/")}
}

// credentialOf returns the configured values by which the destination identifies the caller.
func credentialOf(live *config.Connection) []string {
	var values []string
	switch {
	case live.OAuth2 != nil:
		values = []string{live.OAuth2.ClientID, live.OAuth2.ClientSecret}
	case live.AWS != nil && live.AWS.SessionToken != "": // each renewal has another access key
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
