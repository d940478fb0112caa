// Package mapping shows what a source's mapping does with the recent rows of its table, or the recent
// records of its topic. "Row" stands for both.
//
// The relay converts the rows to records, and the consumers' mapping reads those, so a preview cannot
// disagree with a delivery. A [Report] holds IDs, event types and the paths of IDs, but nothing else from a payload.
//
// Only a row that would become a dead letter or an undecodable event counts against a mapping. The
// rows of other aggregates and of ignored types do not, because a source must be added before its
// first event. Neither does a server that cannot be reached.
package mapping
