package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/schemas"
)

func TestReadEventFormat(t *testing.T) {
	t.Parallel()
	read := func(text string) (schemas.Format, error) {
		path := filepath.Join(t.TempDir(), ".env")
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		return readEventFormat(path)
	}
	for text, want := range map[string]schemas.Format{
		"EBB_EVENT_FORMAT=json":                           schemas.JSON,
		"\uFEFFEBB_EVENT_FORMAT=json\r\nA=1\r\n":          schemas.JSON,
		"A='\nexport EBB_EVENT_FORMAT = \"json\" # new\n": schemas.JSON,
		"EBB_EVENT_FORMAT=json\nEBB_EVENT_FORMAT='avro'":  schemas.Avro,
		"# EBB_EVENT_FORMAT=json\nMY_EBB_EVENT_FORMAT=x":  "",
		"EBB_EVENT_FORMAT=\nA=json":                       "",
	} {
		got, err := read(text)
		require.NoError(t, err, text)
		require.Equal(t, want, got, text)
	}
	_, err := read("EBB_EVENT_FORMAT=s3cret")
	require.ErrorContains(t, err, ".env must be json or avro")
	require.NotContains(t, err.Error(), "s3cret")

	for _, path := range []string{t.TempDir(), filepath.Join(t.TempDir(), ".env")} {
		got, err := readEventFormat(path)
		require.NoError(t, err)
		require.Empty(t, got)
	}
}
