package outbox

import (
	_ "embed"
	"fmt"
	"strings"
)

//go:embed ddl.sql
var ddlTemplate string

// PartitionDays is the number of days for which DDL creates partitions in advance.
const PartitionDays = 14

// DDL returns idempotent statements that create the schema, the table, its functions and its
// initial partitions. Run them in a single transaction, as a role that can create tables in the
// schema (or create the schema itself). The schema and table names are expected to be constants, so
// DDL panics if either is not a plain lowercase identifier of at most 40 characters.
func (t Table) DDL() string {
	if err := t.validate(); err != nil {
		panic(err)
	}
	return strings.NewReplacer(
		"{schema}", t.Schema,
		"{table}", t.Name,
		"{aggregate_type}", `^[A-Za-z0-9._-]+$`,
		"{max_aggregate_type}", fmt.Sprint(maxAggregateType),
		"{max_payload}", fmt.Sprint(MaxPayload),
		"{max_key}", fmt.Sprint(MaxAggregateID),
		"{max_type}", fmt.Sprint(MaxType),
		"{max_trace}", fmt.Sprint(MaxTraceParent),
		"{days}", fmt.Sprint(PartitionDays),
	).Replace(ddlTemplate)
}
