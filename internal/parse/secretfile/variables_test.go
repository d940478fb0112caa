package secretfile_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/kafka/auth"
	"github.com/ebbline/ebb/internal/parse/secretfile"
	"github.com/ebbline/ebb/internal/store/keyring"
)

func TestReadReference_RefusesFilesOfOwnVariables(t *testing.T) {
	for _, variable := range []string{keyring.FileEnv, auth.KafkaKey, auth.KafkaPassword, auth.KafkaToken, auth.RegistryPassword} {
		path := filepath.Join(t.TempDir(), "secret")
		require.NoError(t, os.WriteFile(path, []byte("secret"), 0o600))
		t.Setenv(variable, path)
		_, err := secretfile.ReadReference(path)
		require.ErrorIs(t, err, secretfile.ErrReserved, variable)
	}
}
