package pgserver

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
)

// systemState is the fallback location when the server's user cannot access the requested
// directory.
const systemState = "/var/lib/ebb"

// account is the user that initdb and postgres run as.
type account struct {
	dropPrivileges bool // running as root, so switch to this user
	uid, gid       int
	name           string
}

// serverAccount returns the user that runs the server: the current user, or an unprivileged one
// when running as root.
func serverAccount() (account, error) {
	if os.Geteuid() != 0 {
		return account{uid: os.Geteuid(), gid: os.Getegid()}, nil
	}
	for _, name := range []string{"postgres", "nobody"} {
		u, err := user.Lookup(name)
		if err != nil {
			continue
		}
		uid, uidErr := strconv.Atoi(u.Uid)
		gid, gidErr := strconv.Atoi(u.Gid)
		if uidErr == nil && gidErr == nil && uid != 0 {
			return account{dropPrivileges: true, uid: uid, gid: gid, name: name}, nil
		}
	}
	return account{}, fmt.Errorf("PostgreSQL cannot run as root, and neither the postgres nor the nobody user exists: " +
		"run as a non-root user, or use a running server with --postgres DSN")
}

// chown makes the account the owner of path.
func (a account) chown(path string) error {
	if !a.dropPrivileges {
		return nil
	}
	if err := os.Chown(path, a.uid, a.gid); err != nil {
		return fmt.Errorf("chown %s to user %s: %w", path, a.name, err)
	}
	return nil
}

// canEnter reports whether the account can traverse dir and all its parents. It ignores ACLs, as
// well as missing directories, which will be created with mode 0755.
func (a account) canEnter(dir string) bool {
	for d := dir; ; d = filepath.Dir(d) {
		if info, err := os.Stat(d); err == nil && !a.mayExecute(info) {
			return false
		}
		if d == filepath.Dir(d) {
			return true
		}
	}
}

func (a account) mayExecute(info os.FileInfo) bool {
	st, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return true
	}
	mode := info.Mode().Perm()
	switch {
	case int(st.Uid) == a.uid:
		return mode&0o100 != 0
	case int(st.Gid) == a.gid:
		return mode&0o010 != 0
	default:
		return mode&0o001 != 0
	}
}

// dataDir returns the actual location for the requested data directory. If the account cannot
// access dir, it follows the symlink that an earlier run created there. If there is no symlink, it
// returns a directory under systemState and sets leftover, because any files in it belong to a
// deleted data directory.
func (a account) dataDir(dir string) (path string, leftover bool) {
	if !a.dropPrivileges || a.canEnter(filepath.Dir(dir)) {
		return dir, false
	}
	if target, err := os.Readlink(dir); err == nil {
		return target, false
	}
	sum := sha256.Sum256([]byte(dir))
	return filepath.Join(systemState, hex.EncodeToString(sum[:8])), true
}
