package schemas

import (
	"bytes"
	"fmt"
)

// omittedPrefix starts a placeholder. It is neither Avro nor JSON, so no consumer can mistake a
// placeholder for an event.
const omittedPrefix = "!ebb payload omitted: "

// omittedFormat holds the row's ID, its table and the size of its payload.
const omittedFormat = "outbox row %q of %q has %d bytes"

// maxOmitted is the maximum size in bytes of a placeholder that is quoted in errors.
const maxOmitted = 1 << 10

// OmittedPayload returns the placeholder for a payload of size bytes that was too large for Kafka.
// Decoding it returns a [DecodeError] with [ReasonTooLarge] that names the row.
func OmittedPayload(table, id string, size int) []byte {
	return fmt.Appendf(nil, omittedPrefix+omittedFormat, id, table, size)
}

// checkOmitted returns an error if payload is a placeholder.
func checkOmitted(payload []byte) error {
	text, ok := bytes.CutPrefix(payload, []byte(omittedPrefix))
	if !ok {
		return nil
	}
	failure := &DecodeError{Reason: ReasonTooLarge, Offset: -1}
	if len(text) > maxOmitted {
		return failure
	}
	// The text is parsed and reformatted because any producer can write to a topic.
	var table, id string
	var size int
	if _, err := fmt.Sscanf(string(text), omittedFormat, &id, &table, &size); err == nil {
		failure.Detail = fmt.Sprintf(omittedFormat, id, table, size)
	}
	return failure
}
