// Package provision sets up and removes sources: the topic, the publication and the replication
// slot, and the registration in Ebb's database.
//
// Every check runs before the first change, and registration is the last change, so an interrupted
// [Apply] leaves a source that nothing reads yet and can be repeated. Once a source is registered,
// its topic, slot and publication are never recreated here, because that would hide lost events.
package provision
