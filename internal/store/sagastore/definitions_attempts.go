package sagastore

import "github.com/ebbline/ebb/internal/parse/yamlfile"

// setsMaxAttempts reports whether a destination file has retry.max_attempts; see saga.Rules.GivesUp.
//
// The stored rules cannot tell, because they have the default in place of a missing key. Reading the file gives the same
// answer whichever release has registered it, and so also for the steps that are pinned to an old version.
func setsMaxAttempts(file []byte) bool {
	reader := yamlfile.Reader{AllowLookalikes: true}
	return reader.Parse(file).Get("retry").Get("max_attempts") != nil
}
