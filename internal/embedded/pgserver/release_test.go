package pgserver

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
	"github.com/ulikunitz/xz"
)

func TestFindRelease_CoversThePlatformsOfEbb(t *testing.T) {
	t.Parallel()
	for _, platform := range []string{"linux-amd64", "linux-arm64v8", "darwin-amd64", "darwin-arm64v8"} {
		for major, want := range map[int]string{0: `^18\.`, 14: `^14\.`, 17: `^17\.`} {
			r, err := findRelease(platform, major)
			require.NoError(t, err)
			require.Regexp(t, want, r.version)
			require.Len(t, r.sha256, 2*sha256.Size)
		}
	}
	_, err := findRelease("linux-amd64", 13)
	require.ErrorContains(t, err, "version 13 is not available")
}

func buildJAR(t *testing.T, files fs.FS) []byte {
	t.Helper()
	var data bytes.Buffer
	jar := zip.NewWriter(&data)
	entry, err := jar.Create("postgres.txz")
	require.NoError(t, err)
	compressed, err := xz.NewWriter(entry)
	require.NoError(t, err)
	archive := tar.NewWriter(compressed)
	require.NoError(t, archive.AddFS(files))
	require.NoError(t, archive.Close())
	require.NoError(t, compressed.Close())
	require.NoError(t, jar.Close())
	return data.Bytes()
}

func TestInstall_ExtractsOnlyThePinnedFile(t *testing.T) {
	t.Parallel()
	genuine := buildJAR(t, fstest.MapFS{
		"bin/postgres":   {Data: []byte("genuine"), Mode: 0o755},
		"bin/postmaster": {Data: []byte("postgres"), Mode: fs.ModeSymlink},
	})
	altered := buildJAR(t, fstest.MapFS{"bin/postgres": {Data: []byte("altered"), Mode: 0o755}})
	server := httptest.NewServer(http.FileServerFS(fstest.MapFS{"genuine": {Data: genuine}, "altered": {Data: altered}}))
	defer server.Close()
	pinned := fmt.Sprintf("%x", sha256.Sum256(genuine))
	dir := t.TempDir()

	require.ErrorContains(t, release{url: server.URL + "/altered", sha256: pinned}.install(t.Context(), dir), "instead of "+pinned)
	require.NoDirExists(t, filepath.Join(dir, "bin"))

	require.NoError(t, release{url: server.URL + "/genuine", sha256: pinned}.install(t.Context(), dir))
	program, err := os.Stat(filepath.Join(dir, "bin", "postmaster"))
	require.NoError(t, err)
	require.NotZero(t, program.Mode()&0o100, "the program must be executable")
}
