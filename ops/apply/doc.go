// Package apply makes an installation match its source and destination files. It is the only code
// that registers files: services run the registered versions and read no directory.
//
// A pass compares all files with the registered state, and applies sources, then their Debezium
// connectors, then destinations. [Run] makes one pass, and a [Watcher] makes one after each change
// to the files or the registered state. The files always win, so applying old files rolls back.
// Passes of all processes take turns.
//
// A file that fails does not stop the others. It is stored as a [Problem] until a later pass applies
// it or no longer finds it. A slow source delays only its own connector and destinations.
//
// A source file fails if it takes away a declaration that an active destination needs.
//
// [Check] validates the same files offline.
//
// # Removal
//
// Only [Config.Prune] removes what has no file, and never while its directory is missing, is empty
// or has an invalid file. A Watcher never removes a source, because rows written without a slot
// cannot be delivered later. It stores a problem for everything that it keeps without a file.
package apply
