// Package apply makes an installation match its source and destination files. It is the only code
// that registers files: services run the registered versions and read no directory.
//
// A pass compares all files with the registered state, and applies sources, then their Debezium
// connectors, then destinations. [Run] makes one pass, and a [Watcher] makes one after each change
// to the files or the registered state. The files always win, so applying old files rolls back.
// Passes of all processes take turns. An unchanged source is checked again only by a dry run,
// because the health checks report on its stream.
//
// A file that fails is stored as a [Problem] until a later pass applies it or no longer finds it. Only a
// Watcher retries a file. After a failed [Run], the deployment has stopped, so its files must not take
// effect later. [RetryConnectors] completes the sources that it has registered.
//
// Problems are rows, because a log line or a heartbeat disappears with its process.
//
// [Check] validates the same files offline.
//
// # Faults
//
// A source's file and its destinations' files are checked together. While one is invalid or refused, or
// an active destination's file is missing, none of their changes is applied. Each is [Waiting], and the
// previous versions keep running. See [destinations.Fault].
//
//   - A faulty file whose source is in doubt holds back every source. It cannot be parsed, names an
//     unknown source, or changes its source.
//   - A file that equals its registered version is no fault, unless a change to another destination makes it invalid.
//   - A new source is registered in any case, because the rows from before it need an operator's decision.
//   - Destinations also wait if the setup of their source fails, but not if its connector does.
//
// A source file is refused if it takes away a declaration that an active destination needs. Package
// destinations lists the refusals of destination files.
//
// A pass makes its plan once. If it planned again after a slow source, a first successful call in
// between could turn a change into a refused move, and leave the source applied without its
// destinations.
//
// # Removal
//
// Only [Run] with [Config.Prune] removes what has no file, and applies a move to another event. It
// removes no source if their directory is empty. A removal waits for a fault like any other change.
//
// A Watcher never prunes, because it cannot tell a deleted file from an incomplete deployment.
// Without a prune, the registered version keeps running, and a [Problem] says that its file is missing.
//
// A file that declares renamed_from removes the former name in any pass, also in a Watcher's.
package apply
