package sagastore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/ebbline/ebb/internal/process/pgsession"
)

// Release is the minor release of this source code. It is not stamped by the linker, because teams
// build their Go handlers themselves.
const Release = "0.4"

// ReleaseError reports that a database does not support [Release].
type ReleaseError struct {
	// Supported lists the minor releases that may use the database, oldest first. It is not empty.
	Supported []string
}

func (e *ReleaseError) Error() string {
	supported := strings.Join(e.Supported, " and ")
	problem := fmt.Sprintf("this program was built with Ebb %s, but the database supports only %s", Release, supported)
	rebuild := "rebuild a Go handler after `go get github.com/ebbline/ebb@v" + e.installed() + "`, or after updating its clone of Ebb"
	if e.tooOld() {
		return fmt.Sprintf("%s; use Ebb %s, and %s", problem, e.installed(), rebuild)
	}
	return fmt.Sprintf("%s; first run `ebb admin migrate` of Ebb %s, or %s", problem, Release, rebuild)
}

// tooOld reports whether the program is behind the database, so that no migration can help.
func (e *ReleaseError) tooOld() bool {
	return slices.Compare(releaseNumbers(Release), releaseNumbers(e.installed())) < 0
}

// installed returns the latest release that has migrated the database.
func (e *ReleaseError) installed() string { return e.Supported[len(e.Supported)-1] }

// releaseNumbers turns "0.10" into [0 10].
func releaseNumbers(release string) []int {
	var numbers []int
	for part := range strings.SplitSeq(release, ".") {
		n, _ := strconv.Atoi(part) // only migrations write these
		numbers = append(numbers, n)
	}
	return numbers
}

// CheckRelease returns a [*ReleaseError] if the database does not support [Release]. It accepts a
// database that has not been set up for the connection's role, which other checks explain better.
//
// The function ebb.supported_releases lists the two minor releases that may use the database. The
// number of migrations cannot express that, because a release may have several, and an old program
// cannot know which belong to its successor.
func CheckRelease(ctx context.Context, db pgsession.Database) error {
	var supported []string
	err := db.QueryRow(ctx, "SELECT ebb.supported_releases()").Scan(&supported)
	if isNotSetUp(err) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read the supported releases: %w", err)
	}
	if !slices.Contains(supported, Release) {
		return &ReleaseError{Supported: supported}
	}
	return nil
}

func isNotSetUp(err error) bool {
	const (
		invalidSchemaName     = "3F000"
		undefinedFunction     = "42883"
		insufficientPrivilege = "42501"
	)
	failure, ok := errors.AsType[*pgconn.PgError](err)
	return ok && slices.Contains([]string{invalidSchemaName, undefinedFunction, insufficientPrivilege}, failure.Code)
}
