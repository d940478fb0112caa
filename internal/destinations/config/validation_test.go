package config_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
)

// loadCase parses a test case, which is either a single file or a directory loaded as a set.
func loadCase(t *testing.T, path string) error {
	t.Helper()
	info, err := os.Stat(path)
	require.NoError(t, err)
	if info.IsDir() {
		_, err = parseDir(t, path)
		return err
	}
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	_, err = config.Parse(filepath.Base(path), data)
	return err
}

// Each validation rule has a broken file, which must yield exactly one problem with a position and
// a suggestion, and a corrected file, which must yield none. Set UPDATE_GOLDEN=1 to regenerate the
// golden files, and review them before committing.
func TestValidation_Golden(t *testing.T) {
	t.Parallel()
	entries, err := os.ReadDir("testdata/broken")
	require.NoError(t, err)
	rules := 0
	for _, entry := range entries {
		if filepath.Ext(entry.Name()) == ".golden" {
			continue
		}
		rules++
		t.Run(entry.Name(), func(t *testing.T) {
			t.Parallel()
			broken := filepath.Join("testdata/broken", entry.Name())
			list := problems(t, loadCase(t, broken))
			require.Len(t, list, 1, "want exactly one problem, got %v", list)
			list[0].File = filepath.Base(list[0].File)
			got := list[0].String() + "\n"
			golden := filepath.Join("testdata/broken", strings.TrimSuffix(entry.Name(), ".yaml")+".golden")
			if os.Getenv("UPDATE_GOLDEN") != "" {
				require.NoError(t, os.WriteFile(golden, []byte(got), 0o600))
			}
			want, err := os.ReadFile(golden)
			require.NoError(t, err)
			require.Equal(t, string(want), got)
			require.NotEmpty(t, list[0].Suggestion, "every problem needs a suggestion")

			require.NoError(t, loadCase(t, filepath.Join("testdata/fixed", entry.Name())))
		})
	}
	require.GreaterOrEqual(t, rules, 30)
	fixed, err := os.ReadDir("testdata/fixed")
	require.NoError(t, err)
	require.Len(t, fixed, rules)
}

// Requests are stored, so their redacted fields must be encrypted.
func TestRedact_RequiresKey(t *testing.T) {
	t.Parallel()
	s, err := config.Parse("stock.yaml", []byte(valid+"redact: { headers: [X-Card], body: [ $.card ] }\n"))
	require.NoError(t, err)
	plain, err := config.Parse("plain.yaml", []byte(valid))
	require.NoError(t, err)
	require.EqualError(t, config.CheckEncrypted([]*config.Spec{plain, s}),
		"stock.yaml:14:1: redact requires an encryption key to protect stored requests "+
			"(set EBB_ENCRYPTION_KEY to the output of `openssl rand -base64 32`)")
	require.NoError(t, config.CheckEncrypted([]*config.Spec{plain}))
	require.True(t, s.Redact.HasHeader("x-card"))
}
