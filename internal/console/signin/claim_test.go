package signin_test

import (
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The object IDs in the guide's users file for Microsoft Entra.
const (
	entraUser  = "3f2b8c1e-7a4d-4e59-9b60-5d1c2e8f7a03"
	entraGroup = "a91c64d7-20be-4f83-8c15-e7b3d94f6a28"
)

// entraUsersFile returns the guide's users file for Microsoft Entra, in the form that startWith takes.
func entraUsersFile(t *testing.T) string {
	t.Helper()
	guide, err := os.ReadFile("../../../docs/guides/security.md")
	require.NoError(t, err)
	_, section, found := strings.Cut(string(guide), "### Microsoft Entra\n")
	require.True(t, found)
	_, block, _ := strings.Cut(section, "```yaml\n")
	file, _, _ := strings.Cut(block, "```")
	return strings.NewReplacer("https://login.microsoftonline.com/TENANT_ID/v2.0", "ISSUER", "APPLICATION_ID", "ebb").Replace(file)
}

// entraClaims returns the claims of a v2.0 ID token of Microsoft Entra, which has no email_verified.
func entraClaims(objectID string, groups ...string) map[string]any {
	return map[string]any{"oid": objectID, "preferred_username": "ada@example.com", "email_verified": nil, "groups": groups}
}

func TestOpenID_GuideForEntra(t *testing.T) {
	t.Parallel()
	const other = "00000000-1111-2222-3333-444444444444"
	for want, claims := range map[string]map[string]any{
		entraUser + " admin": entraClaims(entraUser),
		other + " operator":  entraClaims(other, entraGroup),
	} {
		s := startWith(t, entraUsersFile(t))
		s.claims = claims
		status, text, _ := s.open(t, s.url)
		require.Equal(t, http.StatusOK, status, text)
		require.Equal(t, want, text)
	}

	s := startWith(t, strings.Replace(entraUsersFile(t), entraUser, "ada@example.com", 1))
	s.claims = entraClaims(other)
	_, text, _ := s.open(t, s.url)
	require.NotContains(t, text, "admin", "the token's address is not matched")
}

func TestOpenID_AddressMustBeVerifiedInAnyClaim(t *testing.T) {
	t.Parallel()
	const ada = "ada@example.com"
	for name, test := range map[string]struct {
		claim    string
		claims   map[string]any
		admitted bool
	}{
		"Entra with the default":   {"email", entraClaims(entraUser), false},
		"Entra without an address": {"email", map[string]any{"email": nil, "email_verified": nil}, false},
		"Entra's user name":        {"preferred_username", entraClaims(entraUser), false},
		"unverified":               {"upn", map[string]any{"upn": ada, "email_verified": false}, false},
		"unverified as text":       {"email", map[string]any{"email_verified": "false"}, false},
		"another is verified":      {"nickname", map[string]any{"nickname": ada, "email": "eve@example.com"}, false},
		"verified as text":         {"email", map[string]any{"email_verified": "true"}, true},
		"the same is verified":     {"upn", map[string]any{"upn": "Ada@example.com"}, true},
		"a subject with an @":      {"sub", map[string]any{"sub": "samlp|acme|" + ada, "email_verified": nil}, true},
		"not an address":           {"sub", map[string]any{"email_verified": false}, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startWith(t, defaultUsers+"  claim: "+test.claim+"\n")
			s.claims = test.claims
			status, text, _ := s.open(t, s.url)
			if test.admitted {
				require.Equal(t, http.StatusOK, status, text)
				return
			}
			require.Equal(t, http.StatusForbidden, status, text)
			require.Contains(t, text, "set openid.claim in the users file")
			s.noRefresh = true
			status, _, _ = s.open(t, s.url)
			require.Equal(t, http.StatusUnauthorized, status, "still not signed in")
		})
	}
}
