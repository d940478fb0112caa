package compose

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSelectStack(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	link := filepath.Join(t.TempDir(), "link")
	require.NoError(t, os.Symlink(dir, link))
	elsewhere := "other\t" + t.TempDir() + "\tc.yml\t\n"
	shop := "shop\t" + link + "\ta.yml,b.yml\t\n"
	staging := "staging\t" + dir + "\ta.yml\tstaging.env\n"

	stack, err := selectStack(elsewhere, dir, "")
	require.NoError(t, err)
	require.Nil(t, stack, "the stack of another directory is another installation")

	stack, err = selectStack(elsewhere+shop, dir, "")
	require.NoError(t, err)
	require.Equal(t, &Stack{Name: "shop", Dir: dir, files: []string{"a.yml", "b.yml"}, envFiles: []string{}}, stack)

	_, err = selectStack(shop+staging, dir, "")
	require.ErrorContains(t, err, "set COMPOSE_PROJECT_NAME")

	stack, err = selectStack(shop+staging, dir, "staging")
	require.NoError(t, err)
	require.Equal(t, []string{"staging.env"}, stack.envFiles)
}
