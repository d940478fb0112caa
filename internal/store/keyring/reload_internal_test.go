package keyring

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestKeyring_FollowsKeyFile(t *testing.T) {
	t.Parallel()
	oldKey := strings.Repeat("A", 43)
	newKey := strings.Repeat("E", 43)
	content := oldKey
	env := func(name string) (string, bool) { return map[string]string{FileEnv: "keys"}[name], true }
	keyring, err := Load(env, func(string) ([]byte, error) { return []byte(content), nil })
	require.NoError(t, err)
	rotated, err := Parse(newKey)
	require.NoError(t, err)
	for _, content = range []string{newKey + "\n" + oldKey, "partly written", ""} {
		keyring.file.readAt = time.Time{}
		for _, pair := range [][2]Keyring{{keyring, rotated}, {rotated, keyring}} {
			text, err := pair[0].Encrypt([]byte("card"), "row")
			require.NoError(t, err)
			_, err = pair[1].Decrypt(text, "row")
			require.NoError(t, err)
		}
	}
}
