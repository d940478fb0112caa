package project

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func runScript(t *testing.T, dir, script string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, string(out))
}

// canRead reports whether a user can read a file in dir. Like a bind mount, the open descriptor bypasses
// the parents of dir.
func canRead(t *testing.T, user syscall.Credential, dir, name string) bool {
	t.Helper()
	mount, err := os.Open(dir)
	require.NoError(t, err)
	defer mount.Close()
	cmd := exec.CommandContext(t.Context(), "cat", "/proc/self/fd/3/"+name)
	cmd.ExtraFiles = []*os.File{mount}
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &user}
	require.NoError(t, cmd.Start())
	return cmd.Wait() == nil
}

func TestInit_OnlyContainersReadSecrets(t *testing.T) {
	t.Parallel()
	require.Contains(t, readText(t, "../../../Dockerfile"), fmt.Sprintf("\nUSER %d:", containerUser))
	if os.Geteuid() != 0 {
		t.Skip("only root can act as other users")
	}
	if errors.Is(restrictDir(t.TempDir()), errors.ErrUnsupported) {
		t.Skip("the file system has no access control lists")
	}
	container := syscall.Credential{Uid: containerUser, Gid: containerUser}
	stranger := syscall.Credential{Uid: 12345, Gid: 12345}
	colleague := syscall.Credential{Uid: 12345, Gid: uint32(os.Getegid())}
	for _, umask := range []string{"000", "022", "077"} {
		dir := t.TempDir()
		secrets := filepath.Join(dir, secretsDir)
		runScript(t, dir, "umask "+umask+"; mkdir -p sources secrets/old; touch secrets/restored secrets/old/restored")
		require.Empty(t, initProject(t, dir).Warnings)
		runScript(t, secrets, "umask "+umask+"; mkdir new; touch key new/key sources.env")

		for _, name := range []string{"restored", "old/restored", "key", "new/key", "users/users.yaml"} {
			require.True(t, canRead(t, container, secrets, name), "umask %s: %s", umask, name)
			require.False(t, canRead(t, stranger, secrets, name), "umask %s: %s", umask, name)
			require.False(t, canRead(t, colleague, secrets, name), "umask %s: %s", umask, name)
		}
		require.False(t, canRead(t, stranger, secrets, "sources.env"), "umask %s", umask)
	}
}

func TestInit_KeepsOnlyTheContainersGroup(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		t.Skip("only root can give a directory to another group")
	}
	const team = 12345
	for _, group := range []int{containerUser, team} {
		dir := t.TempDir()
		secrets := filepath.Join(dir, secretsDir)
		runScript(t, dir, fmt.Sprintf("umask 007; mkdir sources secrets; chgrp %d secrets; chmod g+s secrets; touch secrets/key", group))
		initProject(t, dir)
		member := syscall.Credential{Uid: 12345, Gid: uint32(group)}
		require.Equal(t, group == containerUser, canRead(t, member, secrets, "key"), "group %d", group)
	}
}

func TestRestrictToOwner_ClosesDirectoryAndWarns(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	require.NoError(t, os.Chmod(dir, 0o755))
	warnings, err := restrictToOwner(dir, syscall.ENOTSUP)
	require.NoError(t, err)
	require.Equal(t, []string{unreadableWarning(dir, syscall.ENOTSUP)}, warnings)
	info, err := os.Stat(dir)
	require.NoError(t, err)
	require.Equal(t, fs.ModeDir|0o700, info.Mode())
}
