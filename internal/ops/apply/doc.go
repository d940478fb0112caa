// Package apply makes an installation match its source and destination files. It is the only code
// that registers files: services run the registered versions and read no directory.
//
// A pass compares all files with the registered state, and applies sources, then their Debezium
// connectors, then destinations. [Run] makes one pass, and a [Watcher] makes one after each change
// to the files or the registered state. The files always win, so applying old files rolls back.
// Passes of all processes take turns.
//
// A file that fails is stored as a [Problem] until a later pass applies it or no longer finds it. It
// does not stop unrelated files. A source that fails or is slow holds back only its own destinations.
//
// A source file fails if it takes away a declaration that an active destination needs.
//
// [Check] validates the same files offline.
//
// # Removal
//
// Only [Run] with [Config.Prune] removes what has no file. It removes nothing of a kind that has an
// invalid file, because that may be the missing one, and no source if their directory is empty.
//
// A Watcher never prunes, because it cannot tell a deleted file from an incomplete deployment.
// The registered version keeps running, and a [Problem] says that its file is missing. Until that is
// resolved, a new or changed destination for the same events is refused, because it may be the replacement.
// While a file is missing or invalid, no other file can end a dependency on that destination, or of it.
//
// A file that declares renamed_from removes the former name in any pass, also in a Watcher's.
//
// # Open orders
//
// Once orders depend on a destination, two changes to its file are refused: a change between HTTP and Go
// without a rename, and a move to another event. A prune applies the move. Until then, the move holds back other
// changes for its events, as a missing file does. See [destinations.History].
package apply
