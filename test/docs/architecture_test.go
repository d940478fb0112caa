package docs

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/producer/sample/order"
)

func TestArchitecture_LinkedFilesExist(t *testing.T) {
	t.Parallel()
	links := regexp.MustCompile(`\]\(([^)]+\.go)\)`).FindAllStringSubmatch(read(t, "ARCHITECTURE.md"), -1)
	require.NotEmpty(t, links)
	for _, link := range links {
		require.FileExists(t, filepath.Join(root, link[1]))
	}
}

// sampleReference matches the ways in which code can depend on the sample order service.
var sampleReference = regexp.MustCompile(`ebbline/ebb/(producer/sample[\w/]*|consumers/inventory|test/harness)"` + // packages
	`|schemas\.(Order|EventOrder|AggregateOrder)\w*` + // event types
	`|SAMPLE_DSN|orders\.orders` + // database
	`|(\.\./|consumers/|sources/)(orders|billing|fraudCheck|inventory|notifications|shipping|\*)\.yaml`)

// The sample is an ordinary source, so it can be deleted without changing the engine or its tests.
func TestArchitecture_EngineDoesNotKnowTheSample(t *testing.T) {
	t.Parallel()
	require.Regexp(t, sampleReference, strconv.Quote(reflect.TypeFor[order.Order]().PkgPath()), "the sample has moved")
	engine := []string{"compensator", "consumers", "debezium", "internal", "test/testkit"}
	for _, dir := range engine {
		err := fs.WalkDir(os.DirFS(root), dir, func(name string, _ fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			if name == "consumers/inventory" { // the sample's Go handler
				return fs.SkipDir
			}
			if !slices.Contains([]string{".go", ".sql", ".html"}, path.Ext(name)) {
				return nil
			}
			for _, reference := range sampleReference.FindAllString(read(t, name), -1) {
				t.Errorf("%s depends on the sample: %s", name, reference)
			}
			return nil
		})
		require.NoError(t, err)
	}
}

// streamCatalog matches the ways in which code can read slots, publications or the identity of a server.
var streamCatalog = regexp.MustCompile(
	`pg_(replication_slots|(get_)?publication|control_|walfile_name|stat_replication|logical_slot_)\w*|IdentifySystem|IDENTIFY_SYSTEM`)

// A second reader would soon have its own definition of a lost slot.
func TestArchitecture_OnlyCDCObservesStreams(t *testing.T) {
	t.Parallel()
	exempt := []string{
		"internal/cdc",
		"test",
		"internal/ops/health/horizon.go",       // lists what holds back VACUUM, which includes the slots of standbys
		"internal/ops/health/writes.go",        // counts sessions, of which those for replication have a limit of their own
		"producer/sample/postgres/maintain.go", // the sample prunes its outbox as any service would, without Ebb's packages
	}
	scanned := 0
	err := fs.WalkDir(os.DirFS(root), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && name != "." && (slices.Contains(exempt, name) || strings.HasPrefix(entry.Name(), ".")) {
			return fs.SkipDir
		}
		isCode := path.Ext(name) == ".sql" || path.Ext(name) == ".go" && !strings.HasSuffix(name, "_test.go")
		if !isCode || slices.Contains(exempt, name) {
			return nil
		}
		scanned++
		for _, reference := range streamCatalog.FindAllString(read(t, name), -1) {
			t.Errorf("%s uses %s; call package cdc instead", name, reference)
		}
		return nil
	})
	require.NoError(t, err)
	require.Positive(t, scanned)
}
