package destinations

import (
	"os"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/consumers/endpoint"
	"github.com/ebbline/ebb/internal/keyring"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/sources"
)

// Check loads the destination files in dir and validates them as a set against the known
// sources, including the checks that depend on the environment.
func Check(dir string, known sources.Set) ([]*config.Spec, error) {
	set, err := config.LoadDir(dir)
	if err != nil {
		return nil, err
	}
	if err := ResolveAggregates(set, known, nil); err != nil {
		return nil, err
	}
	all := make([]sagastore.Destination, len(set))
	for i, file := range set {
		all[i] = endpoint.Destination(file)
	}
	if err := sagastore.CheckPlans(known.Active(), all, nil); err != nil {
		return nil, err
	}
	keyring, err := keyring.Load(os.LookupEnv, os.ReadFile)
	if err != nil {
		return nil, err
	}
	if keyring.IsZero() {
		return set, config.CheckEncrypted(set)
	}
	return set, nil
}
