// Package schemas defines the events between the parts of Ebb: their Avro
// schemas, their Go types, the names of topics, headers and
// subjects, and how values are encoded to and decoded from Kafka records. No
// other package uses Avro.
//
// Events are encoded with hamba/avro and decoded with twmb/avro. The hamba decoders are unsafe on
// untrusted input and must not be used; see SECURITY.md.
//
// # Model
//
//	value ──Codec.Encode──▶ 0x00 | schema id (4 bytes, big endian) | Avro body
//	                                     │
//	                    Client: id ⇄ schema, cached, from the registry
//	                                     ▼
//	JSON  ◀──Codec.Decode──  the writer's schema decodes the body
//	type  ◀──DecodeMessage─  the same, resolved against our schema
//
// A payload whose first character is '{' is plain JSON: it is validated and
// passed on byte for byte. A topic of a foreign outbox can be set to JSON or
// Avro only ([Format]).
//
// Each event type has its own subject, named by topic and record (see
// [Subject]), because one topic carries several event types. Schemas may only
// change so that every version can read every other ([Compatible]) and nothing
// is lost or read as something else; the tests compare each schema with its
// released versions, which are kept in released/.
//
// # Exactness
//
// No number passes through a float that was not one in the schema. A long
// becomes its digits, a decimal a JSON number with exactly the fraction digits
// of its schema, or of the currency if the event names one: 12.30 in USD, 1230
// in JPY, 1.230 in KWD. An amount with more digits than its currency has is
// refused, never rounded. A decimal that is not an amount opts out with the
// property "ebb.money": false in its schema. Timestamps become RFC 3339 text
// in UTC with six fraction digits, bytes become base64, uuids lower-case text.
//
// # Failure
//
// The error types are disjoint, because each needs another reaction of the
// consumer:
//
//   - [UnavailableError]: the registry gave no valid response. Pause and try
//     again; the record is not at fault.
//   - [UnknownSchemaError]: the registry does not know the id. Try a few times
//     (a registry may lag), then make the record a dead letter.
//   - [DecodeError]: the bytes are invalid. It says what is wrong and where,
//     and never quotes the payload.
//   - [NotRegisteredError], [IncompatibleError]: a schema is missing or
//     refused.
//
// A client that keeps a file ([ClientConfig.KnownFile]) can start without the
// registry, with the schemas that an earlier run received.
//
// A cancelled context is returned as such and is none of these.
//
// # Limits
//
// Payloads are limited to [MaxPayload], the JSON made from one to [MaxJSON],
// replies of the registry to 4 MiB. Hostile block counts and nesting are
// refused by the decoder before it allocates. Plain JSON is nested at most
// [MaxDepth] deep and has no number that would be too long to write out; a
// duplicate member is refused, since parsers differ in which one they use.
package schemas
