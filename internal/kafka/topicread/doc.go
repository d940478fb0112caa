// Package topicread reads topics up to their end offsets as of the start of the read.
//
//   - The client must be created with kgo.KeepControlRecords, because a partition's last offset may
//     be a transaction marker. It must not consume anything else concurrently.
//   - A missing topic is treated as empty.
//   - Records beyond the end offsets are omitted.
//   - A successful read is always complete. It fails if records are lost or none arrives for 30
//     seconds.
package topicread
