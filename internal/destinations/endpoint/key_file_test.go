package endpoint

import (
	"encoding/base64"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/parse/secretfile"
	"github.com/ebbline/ebb/internal/store/keyring"
)

func TestKeyFile_IsReadByEbbButNotByAReference(t *testing.T) {
	path := filepath.Join(t.TempDir(), "key")
	require.NoError(t, os.WriteFile(path, base64.StdEncoding.AppendEncode(nil, make([]byte, 32)), 0o600))
	t.Setenv(keyring.Env, "")
	t.Setenv(keyring.FileEnv, path)

	keys, err := keyringFor(Config{Live: &config.Spec{}, Lookup: config.OSLookup()})
	require.NoError(t, err)
	require.False(t, keys.IsZero())
	_, err = config.OSLookup().File(path)
	require.ErrorIs(t, err, secretfile.ErrReserved)
}
