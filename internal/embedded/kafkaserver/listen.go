package kafkaserver

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// InUseError reports that another process is using the same files.
type InUseError struct {
	Path string
}

func (e *InUseError) Error() string {
	return fmt.Sprintf("%s is in use by another process: stop it, or use another directory", e.Path)
}

// host is a loopback address, because neither server has access control.
const host = "127.0.0.1"

// listen reuses the port saved in portFile if that is still free. Otherwise it picks a new one and saves it.
func listen(portFile string, log *slog.Logger) (net.Listener, error) {
	if kept, err := os.ReadFile(portFile); err == nil {
		last := net.JoinHostPort(host, strings.TrimSpace(string(kept)))
		ln, err := net.Listen("tcp", last)
		if err == nil {
			return ln, nil
		}
		log.Warn("kafkaserver: previous port is unavailable, choosing another", "addr", last, "error", err)
	} else if !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	ln, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
	if err != nil {
		return nil, err
	}
	_, port, _ := net.SplitHostPort(ln.Addr().String())
	if err := writeFile(portFile, []byte(port+"\n")); err != nil {
		return nil, errors.Join(err, ln.Close())
	}
	return ln, nil
}

// advertisedListener reports another address than it listens on, because kfake advertises the
// address of its listener.
type advertisedListener struct {
	net.Listener
	addr net.Addr
}

func (l advertisedListener) Addr() net.Addr { return l.addr }

// writeFile atomically replaces a file.
func writeFile(path string, data []byte) error {
	tmp, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*")
	if err != nil {
		return err
	}
	defer os.Remove(tmp.Name()) // no-op after the rename
	_, err = tmp.Write(data)
	if err := errors.Join(err, tmp.Sync(), tmp.Close()); err != nil {
		return err
	}
	return os.Rename(tmp.Name(), path)
}

// lockFile opens path and locks it exclusively. The lock is released when the file is closed or the
// process exits for any reason.
func lockFile(path string) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		_ = f.Close()
		if errors.Is(err, syscall.EWOULDBLOCK) {
			return nil, &InUseError{Path: path}
		}
		return nil, fmt.Errorf("lock %s: %w", path, err)
	}
	return f, nil
}
