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

// AddrInUseError means that an address is in use.
type AddrInUseError struct {
	Addr string
	Err  error
}

func (e *AddrInUseError) Error() string {
	return fmt.Sprintf("address %s is already in use: stop the process using it (see `ss -ltnp`), or configure another port", e.Addr)
}

func (e *AddrInUseError) Unwrap() error { return e.Err }

// InUseError reports that another process is using the same files.
type InUseError struct {
	Path string
}

func (e *InUseError) Error() string {
	return fmt.Sprintf("%s is in use by another process: stop it, or use another directory", e.Path)
}

// checkLoopback rejects non-loopback addresses, because neither server has access control and the
// broker advertises its listen address.
func checkLoopback(addr string) error {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return fmt.Errorf("Addr: %q is not a host:port address such as 127.0.0.1:0", addr)
	}
	if ip := net.ParseIP(host); host != "localhost" && (ip == nil || !ip.IsLoopback()) {
		return fmt.Errorf("Addr: host %q is not a loopback address; embedded servers have no access control", host)
	}
	return nil
}

// listen listens on addr. For port 0, it reuses the port saved in portFile if that is still free,
// and otherwise picks a new one.
func listen(addr, portFile string, log *slog.Logger) (net.Listener, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	if port != "0" {
		return listenOn(addr)
	}
	if kept, err := os.ReadFile(portFile); err == nil {
		last := net.JoinHostPort(host, strings.TrimSpace(string(kept)))
		ln, err := listenOn(last)
		if err == nil {
			return ln, nil
		}
		log.Warn("kafkaserver: previous port is unavailable, choosing another", "addr", last, "error", err)
	} else if !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	ln, err := listenOn(addr)
	if err != nil {
		return nil, err
	}
	_, port, _ = net.SplitHostPort(ln.Addr().String())
	if err := writeFile(portFile, []byte(port+"\n")); err != nil {
		return nil, errors.Join(err, ln.Close())
	}
	return ln, nil
}

func listenOn(addr string) (net.Listener, error) {
	ln, err := net.Listen("tcp", addr)
	if errors.Is(err, syscall.EADDRINUSE) {
		return nil, &AddrInUseError{Addr: addr, Err: err}
	}
	return ln, err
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
