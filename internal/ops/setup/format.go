package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// FormatError reports that a setting contradicts the event format of an installation.
type FormatError struct{ Stored, Wanted schemas.Format }

func (e *FormatError) Error() string {
	return fmt.Sprintf("this installation writes its events as %s, and cannot change to %s. Nothing was changed. "+
		"Set EBB_EVENT_FORMAT or --event-format to %s", e.Stored.Name(), e.Wanted.Name(), e.Stored)
}

// EventFormat returns the format that a database has, or will have once it is migrated. wanted is the setting, or "" if there
// is none. If it contradicts the database, EventFormat returns a [*FormatError].
func EventFormat(ctx context.Context, db pgsession.Database, wanted schemas.Format) (schemas.Format, error) {
	stored, err := storedFormat(ctx, db)
	if err != nil {
		return "", err
	}
	return ChooseFormat(stored, wanted)
}

// ChooseFormat is like [EventFormat], given the installation's format. That is "" for a new installation.
func ChooseFormat(stored, wanted schemas.Format) (schemas.Format, error) {
	if stored != "" && wanted != "" && stored != wanted {
		return "", &FormatError{Stored: stored, Wanted: wanted}
	}
	return cmp.Or(stored, wanted, schemas.Avro), nil
}

// storedFormat returns "" for a new database, even if its first migration was interrupted.
func storedFormat(ctx context.Context, db pgsession.Database) (schemas.Format, error) {
	format, err := sagastore.ReadEventFormat(ctx, db)
	if !errors.Is(err, sagastore.ErrNoEventFormat) {
		return format, err
	}
	used, err := dbidentity.IsUsed(ctx, db)
	if err != nil {
		return "", err
	}
	if used {
		return schemas.Avro, nil // its services have had no other format
	}
	return "", nil
}
