package kafkaserver

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/twmb/franz-go/pkg/sr"
)

// CorruptError reports that the registry file is corrupt.
type CorruptError struct {
	Path   string
	Line   int
	Detail string
}

func (e *CorruptError) Error() string {
	return fmt.Sprintf("registry file %s, line %d: %s; restore it from a backup, because records refer to its schema IDs",
		e.Path, e.Line, e.Detail)
}

// change is one line of the registry file. It adds a schema to a subject.
type change struct {
	Subject string    `json:"subject"`
	ID      int       `json:"id"`
	Schema  sr.Schema `json:"schema"`
}

// openChanges calls replay for each recorded change and returns the file, opened for appending.
func openChanges(path string, log *slog.Logger, replay func(change) error) (_ *os.File, err error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			_ = f.Close()
		}
	}()
	data, err := io.ReadAll(f)
	if err != nil {
		return nil, err
	}
	whole := bytes.LastIndexByte(data, '\n') + 1
	if whole < len(data) {
		// A crash truncated this line before the response was sent, so no client has seen the
		// change.
		log.Warn("kafkaserver: discarding incomplete last line of the registry file", "path", path, "bytes", len(data)-whole)
		if err := errors.Join(f.Truncate(int64(whole)), f.Sync()); err != nil {
			return nil, err
		}
	}
	line := 0
	for text := range bytes.Lines(data[:whole]) {
		var c change
		line++
		err := json.Unmarshal(text, &c)
		if err == nil {
			err = replay(c)
		}
		if err != nil {
			return nil, &CorruptError{Path: path, Line: line, Detail: err.Error()}
		}
	}
	return f, syncPath(filepath.Dir(path))
}

func appendChange(f *os.File, c change) error {
	line, err := json.Marshal(c)
	if err != nil {
		return err
	}
	if _, err := f.Write(append(line, '\n')); err != nil {
		return err
	}
	return f.Sync()
}

// syncPath calls fsync on a file or directory.
func syncPath(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}
