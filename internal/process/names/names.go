// Package names builds the names of everything that Ebb creates on shared servers: topics, consumer
// groups, replication slots, publications and connectors.
//
// Each name starts with the installation's namespace, so one prefix selects an installation in ACLs
// and in a recovery. A process takes the namespace from its configuration, and compares it with the
// database's. If it only read it from there, a wrong DSN would silently select another
// installation. A namespace cannot be renamed, because stored offsets refer to the names of topics.
package names

import (
	"crypto/sha256"
	"fmt"
	"strings"
)

// Publication is the publication of Ebb's own database. It needs no namespace, because publications
// belong to a database and installations do not share theirs.
const Publication = "ebb_outbox_pub"

// Stream names the objects that carry one source's outbox table to Kafka.
type Stream struct {
	Slot, Publication, Connector string
}

// SourceStream returns the names for a source. They derive from the slot of Ebb's own database,
// and thus include its namespace.
func SourceStream(slot, aggregate string) Stream {
	id := identifier(slot + "_" + aggregate)
	return Stream{Slot: id, Publication: id, Connector: id}
}

// identifier returns a valid slot name other than Publication. If it has to alter name, it appends a
// hash so that distinct names stay distinct.
func identifier(name string) string {
	const maxLen, hashBytes = 63, 4
	id := strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= '0' && r <= '9' {
			return r
		}
		return '_'
	}, strings.ToLower(name))
	if id == name && len(id) <= maxLen && id != Publication {
		return id
	}
	sum := sha256.Sum256([]byte(name))
	return fmt.Sprintf("%s_%x", id[:min(len(id), maxLen-2*hashBytes-1)], sum[:hashBytes])
}
