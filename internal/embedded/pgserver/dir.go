package pgserver

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// directory is a data directory and the account that uses it.
type directory struct {
	path    string
	account account
}

func (f directory) pgdata() string       { return filepath.Join(f.path, "data") }
func (f directory) log() string          { return filepath.Join(f.path, "server.log") }
func (f directory) file(n string) string { return filepath.Join(f.path, n) }

// prepare creates the directory, accessible only to the server's user.
func (f directory) prepare() error {
	if err := os.MkdirAll(filepath.Dir(f.path), 0o755); err != nil {
		return fmt.Errorf("create data directory: %w", err)
	}
	if err := os.MkdirAll(f.path, 0o700); err != nil {
		return fmt.Errorf("create data directory: %w", err)
	}
	return f.account.chown(f.path)
}

// linkFrom makes the requested path a symlink to this directory if they differ. Without the
// symlink, the next run starts with an empty database.
func (f directory) linkFrom(requested string) error {
	if target, err := os.Readlink(requested); requested == f.path || err == nil && target == f.path {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(requested), 0o755); err != nil {
		return fmt.Errorf("create data directory: %w", err)
	}
	_ = os.Remove(requested) // if the directory is not empty, Symlink fails below
	if err := os.Symlink(f.path, requested); err != nil {
		return fmt.Errorf("link data directory: %w", err)
	}
	return nil
}

// lockOwner acquires the owner lock, which the kernel releases when this process exits for any
// reason.
func (f directory) lockOwner() (*os.File, error) {
	file, err := os.OpenFile(f.file("owner.lock"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open owner lock: %w", err)
	}
	if err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		defer func() { _ = file.Close() }()
		if !errors.Is(err, syscall.EWOULDBLOCK) {
			return nil, fmt.Errorf("acquire owner lock: %w", err)
		}
		text, _ := os.ReadFile(f.file("owner.lock"))
		pid, _ := strconv.Atoi(strings.TrimSpace(string(text))) // 0 if it has not been written yet
		return nil, &InUseError{DataDir: f.path, PID: pid}
	}
	if err := file.Truncate(0); err != nil {
		_ = file.Close()
		return nil, fmt.Errorf("write owner lock: %w", err)
	}
	if _, err := file.WriteAt([]byte(strconv.Itoa(os.Getpid())+"\n"), 0); err != nil {
		_ = file.Close()
		return nil, fmt.Errorf("write owner lock: %w", err)
	}
	return file, nil
}

// major returns the major version that created the data directory, or 0 if it is new.
func (f directory) major() (int, error) {
	text, err := os.ReadFile(filepath.Join(f.pgdata(), "PG_VERSION"))
	if errors.Is(err, os.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, fmt.Errorf("read data directory version: %w", err)
	}
	n, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil {
		return 0, fmt.Errorf("%s/PG_VERSION does not contain a version number (%d bytes)", f.pgdata(), len(text))
	}
	return n, nil
}

// password returns the role's password, generating one for a new directory.
func (f directory) password() (string, error) {
	text, err := os.ReadFile(f.file("password"))
	if err == nil {
		return strings.TrimSpace(string(text)), nil
	}
	if !errors.Is(err, os.ErrNotExist) {
		return "", fmt.Errorf("read password: %w", err)
	}
	major, err := f.major()
	if err != nil {
		return "", err
	}
	if major != 0 {
		return "", fmt.Errorf("%s is missing, but the data directory is initialized: restore the file, or remove %s to start over",
			f.file("password"), f.path)
	}
	secret := rand.Text()
	if err := f.write("password", secret+"\n"); err != nil {
		return "", err
	}
	return secret, nil
}

// write replaces a small file in the directory. Only the server's user can read it.
func (f directory) write(name, content string) error {
	return f.replace(f.file(name), content)
}

func (f directory) replace(path, content string) error {
	tmp := path + ".tmp"
	if err := os.WriteFile(tmp, []byte(content), 0o600); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	if err := f.account.chown(tmp); err != nil {
		return err
	}
	if err := os.Rename(tmp, path); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

// initdb creates the cluster in a temporary directory and renames it on success, so that an
// interrupted run leaves no partial cluster.
func (f directory) initdb(ctx context.Context, inst installation, sync bool) error {
	half := f.pgdata() + ".making"
	if err := os.RemoveAll(half); err != nil {
		return fmt.Errorf("clean up interrupted initdb: %w", err)
	}
	args := []string{
		"-D", half, "-U", Role, "-E", "UTF8", "--no-locale", "--pwfile", f.file("password"),
		"--auth-local=scram-sha-256", "--auth-host=scram-sha-256",
	}
	if !sync {
		args = append(args, "--no-sync")
	}
	cmd := exec.CommandContext(ctx, inst.tool("initdb"), args...)
	cmd.Dir = f.path
	cmd.Env = serverEnv()
	cmd.SysProcAttr = accountAttr(f.account)
	var out bytes.Buffer
	cmd.Stdout = &out
	cmd.Stderr = &out
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("initdb in %s: %w\n%s", inst.bin, err, tail(out.String(), 10))
	}
	if err := os.Rename(half, f.pgdata()); err != nil {
		return fmt.Errorf("rename initialized cluster: %w", err)
	}
	return nil
}

// configure rewrites postgresql.conf, so that no settings carry over from an earlier run.
func (f directory) configure(cfg Config, port int) error {
	settings := map[string]string{
		"max_connections":                     "200",
		"shared_buffers":                      "256MB",
		"max_locks_per_transaction":           "512", // group commit takes one advisory lock per aggregate
		"max_wal_senders":                     "16",
		"max_replication_slots":               "16",
		"max_slot_wal_keep_size":              "8GB", // keeps an abandoned slot from filling the disk
		"min_wal_size":                        "256MB",
		"max_wal_size":                        "2GB",
		"checkpoint_timeout":                  "15min",
		"checkpoint_completion_target":        "0.9",
		"jit":                                 "off", // short statements only
		"timezone":                            "UTC",
		"log_timezone":                        "UTC",
		"log_min_messages":                    "warning",
		"log_line_prefix":                     "%m [%p] %q%a ",
		"idle_in_transaction_session_timeout": "5min",
		"max_logical_replication_workers":     "0",
		"autovacuum_naptime":                  "15s",
		"cluster_name":                        "ebb-embedded", // exempts it from the warnings about production settings
	}
	maps.Copy(settings, cfg.Settings)
	// The package guarantees these settings, so they are written last and take precedence.
	fixed := map[string]string{
		"listen_addresses":        "127.0.0.1",
		"port":                    strconv.Itoa(port),
		"unix_socket_directories": "", // TCP works on any system and with any path
		"password_encryption":     "scram-sha-256",
		"wal_level":               "logical",
		"synchronous_commit":      "on",
		"full_page_writes":        "on",
		"fsync":                   onOff(cfg.Sync),
	}
	var b strings.Builder
	b.WriteString("# Generated each time the embedded server starts. Do not edit.\n")
	writeSettings(&b, settings)
	writeSettings(&b, fixed)
	return f.replace(filepath.Join(f.pgdata(), "postgresql.conf"), b.String())
}

func writeSettings(b *strings.Builder, settings map[string]string) {
	quote := strings.NewReplacer(`'`, `''`, `\`, `\\`, "\n", " ")
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		fmt.Fprintf(b, "%s = '%s'\n", name, quote.Replace(settings[name]))
	}
}

func onOff(b bool) string {
	if b {
		return "on"
	}
	return "off"
}

// tail returns the last n lines of text.
func tail(text string, n int) string {
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	return strings.Join(lines[max(len(lines)-n, 0):], "\n")
}
