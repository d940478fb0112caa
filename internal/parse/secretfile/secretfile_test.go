package secretfile_test

import (
	"fmt"
	"io/fs"
	"os"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/parse/secretfile"
)

func TestExplain(t *testing.T) {
	t.Parallel()
	err := secretfile.Explain(&fs.PathError{Op: "open", Path: "secrets/key", Err: syscall.EACCES})
	require.ErrorIs(t, err, fs.ErrPermission)
	require.ErrorContains(t, err, fmt.Sprintf("open secrets/key: permission denied; Ebb runs as user %d and group", os.Geteuid()))
	require.Equal(t, fs.ErrNotExist, secretfile.Explain(fs.ErrNotExist))
	require.NoError(t, secretfile.Explain(nil))
}

func TestExplain_SaysWhereAFileBelongs(t *testing.T) {
	t.Parallel()
	misplaced := &fs.PathError{Op: "open", Path: "secrets/key", Err: syscall.ENOENT}
	require.ErrorContains(t, secretfile.Explain(misplaced), "keep the file in secrets/sources/ or secrets/destinations/")
	missing := &fs.PathError{Op: "open", Path: "secrets/destinations/key", Err: syscall.ENOENT}
	require.Same(t, missing, secretfile.Explain(missing))
}
