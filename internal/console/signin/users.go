package signin

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"slices"

	"github.com/ebbline/ebb/internal/parse/secretfile"
	"github.com/ebbline/ebb/internal/parse/userfile"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
)

const (
	// minSecretLength applies to tokens and to the session key. It is the length of 128 random bits
	// in hexadecimal.
	minSecretLength = 32
	// generateSecret is the command that errors suggest for a new secret.
	generateSecret = "openssl rand -hex 32"
)

// users is the content of a users file.
type users struct {
	Users  []entry `yaml:"users"`
	Proxy  *proxy  `yaml:"proxy"`
	OpenID *openID `yaml:"openid"`
}

// entry assigns a role to a user or an identity provider group.
type entry struct {
	Name        string `yaml:"name"`
	Group       string `yaml:"group"`
	Role        string `yaml:"role"`
	TokenSHA256 string `yaml:"token_sha256"`
	// Destinations is the scope of a token with the callback role.
	Destinations []string `yaml:"destinations"`
	// Sources is the scope of a token with the outcomes role.
	Sources []string `yaml:"sources"`

	role  Role
	token []byte // token hash, or nil
}

// proxy configures an authenticating reverse proxy.
type proxy struct {
	Header string   `yaml:"header"`
	From   []string `yaml:"from"`

	from []netip.Prefix
}

// maxFaultyUsers is how many entries an error describes.
const maxFaultyUsers = 20

// readUsers loads a users file and the secrets it references. Validation errors name the field and
// the expected value.
func readUsers(path string) (*users, error) {
	secretfile.Reserve(path) // `ebb run all` also calls destinations
	text, err := userfile.Read(path, yamlfile.MaxLargeBytes)
	if err != nil {
		return nil, secretfile.Explain(err)
	}
	u := &users{}
	reader := &yamlfile.Reader{File: path, Large: true}
	reader.Decode(text, u)
	if err := yamlfile.AsError(reader.Problems); err != nil {
		return nil, err
	}
	// A zero-length file is probably being written. Any other file without users revokes all access. It must also be
	// valid at startup, or the next restart of `ebb run all` would stop the orders.
	problems := []error{check(len(text) > 0, "the file is empty; add at least one user with a role")}
	for i := range u.Users {
		err := u.Users[i].parse(fmt.Sprintf("users[%d]", i))
		if err != nil && len(problems) <= maxFaultyUsers {
			problems = append(problems, err)
		}
	}
	problems = append(problems, u.checkTokensDiffer())
	if u.Proxy != nil {
		problems = append(problems, u.Proxy.parse())
	}
	if u.OpenID != nil {
		problems = append(problems, u.OpenID.parse())
	}
	if err := errors.Join(problems...); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return u, nil
}

// checkTokensDiffer returns an error if two entries share a token, which would have only one of their
// roles and scopes.
func (u *users) checkTokensDiffer() error {
	owners := map[string]int{} // by token hash
	for i, e := range u.Users {
		first, taken := owners[string(e.token)]
		if taken && len(e.token) > 0 {
			return fmt.Errorf("users[%d].token_sha256: users[%d] has the same token; give each entry its own", i, first)
		}
		owners[string(e.token)] = i
	}
	return nil
}

// check returns a formatted error if the condition is false.
func check(ok bool, format string, args ...any) error {
	if ok {
		return nil
	}
	return fmt.Errorf(format, args...)
}

func (e *entry) parse(field string) error {
	e.role = roleOf(e.Role)
	var err error
	e.token, err = hex.DecodeString(e.TokenSHA256)
	if err == nil && len(e.token) != 0 && len(e.token) != sha256.Size {
		err = hex.ErrLength
	}
	return errors.Join(
		check((e.Name == "") != (e.Group == ""), "%s: exactly one of name and group is required", field),
		check(e.role != NoRole, "%s.role: invalid role %q; use viewer, operator, admin, callback or outcomes", field, e.Role),
		check(err == nil, "%s.token_sha256: invalid SHA-256 hash; use the 64 hex digits that sha256sum prints for the token", field),
		check(!e.hasToken(""), "%s.token_sha256: this is the hash of an empty token; generate a token with `%s`", field, generateSecret),
		check(!e.role.scoped() || e.TokenSHA256 != "", "%s.token_sha256 is required for the %s role", field, e.role),
		check(e.role != Callback || len(e.Destinations) > 0,
			"%s.destinations is required for the callback role; list those for which the token may deliver results", field),
		check(e.role == Callback || e.Destinations == nil, "%s.destinations applies only to the callback role", field),
		check(e.role != Outcomes || len(e.Sources) > 0,
			"%s.sources is required for the outcomes role; list those whose outcomes the token may read", field),
		check(e.role == Outcomes || e.Sources == nil, "%s.sources applies only to the outcomes role", field),
		check(!slices.Contains(e.Sources, ""), "%s.sources: a name is empty", field),
		check(e.Group == "" || e.TokenSHA256 == "", "%s.token_sha256: a group cannot have a token; set it on a named user", field),
	)
}

func (e *entry) hasToken(token string) bool { return slices.Equal(hashToken(token), e.token) }

func hashToken(token string) []byte {
	sum := sha256.Sum256([]byte(token))
	return sum[:]
}

func (p *proxy) parse() error {
	problems := []error{
		check(p.Header != "", "proxy.header is required; set it to the header that carries the user name, such as X-Forwarded-User"),
		check(len(p.From) > 0, "proxy.from is required; list the proxy's addresses, such as [10.0.0.5/32]"),
	}
	for _, text := range p.From {
		network, err := netip.ParsePrefix(text)
		problems = append(problems, check(err == nil, "proxy.from: invalid network %q; use CIDR notation, such as 10.0.0.5/32", text))
		p.from = append(p.from, network)
	}
	return errors.Join(problems...)
}

// user returns the user name from the proxy header, or "" if the header is repeated or comes from
// an untrusted address.
func (p *proxy) user(r *http.Request) string {
	sender, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return ""
	}
	trusted := slices.ContainsFunc(p.from, func(n netip.Prefix) bool { return n.Contains(sender.Addr().Unmap()) })
	names := r.Header.Values(p.Header)
	if !trusted || len(names) != 1 {
		return ""
	}
	return names[0]
}

// byToken looks up a user by token. It always compares every hash to avoid a timing side channel.
func (u *users) byToken(token string) (found User, ok bool) {
	sum := hashToken(token)
	for _, e := range u.Users {
		if subtle.ConstantTimeCompare(sum, e.token) == 1 {
			found = User{Name: e.Name, Role: e.role, Destinations: e.Destinations, Sources: e.Sources}
			ok = true
		}
	}
	return found, ok
}

// named returns a User with the highest role assigned to name or any of groups.
func (u *users) named(name string, groups []string) User {
	user := User{Name: name}
	for _, e := range u.Users {
		if e.role.scoped() {
			continue // applies only to its token
		}
		if e.Name != "" && lowerASCII(e.Name) == lowerASCII(name) || e.Group != "" && slices.Contains(groups, e.Group) {
			user.Role = max(user.Role, e.role)
		}
	}
	return user
}

// lowerASCII folds A to Z only. Unicode folding would equate distinct accounts, such as ſam and
// sam.
func lowerASCII(name string) string {
	out := []byte(name)
	for i, c := range out {
		if 'A' <= c && c <= 'Z' {
			out[i] += 'a' - 'A'
		}
	}
	return string(out)
}
