// Package outcomes tells services how their events ended. It builds one document for both the query
// API and the webhooks; docs/reference/outcomes.md describes it.
//
// # Waiting
//
// [Await] polls the saga store for one event, so it needs neither Kafka nor a webhook.
//
// # Delivery
//
// Each source with an outcomes section has a consumer group on the saga topic. A document takes its
// state from the saga event, so a backlog replays each transition in order. Responses and the
// service's event ID come from the saga store. If retention has deleted the saga in the meantime,
// its outcome cannot be sent, and becomes a dead letter.
//
// A service is owed every outcome since its source first had that section. The webhook therefore
// outlasts the removal of its source. While a file lacks the section, the outcomes wait in Kafka.
// `outcomes: none` gives them up. Starting afresh after each interruption would spare a service its
// backlog, but a deployment that lacked the section for seconds would lose outcomes unnoticed.
//
// Offsets are stored in the saga store after the calls, which makes delivery at least once. A
// restored database therefore sends the outcomes of the lost period again.
//
// # Failure behavior
//
// A webhook is not a step, so a failure never changes a saga. An outcome whose call fails is
// delayed: it becomes a dead letter that the webhook retries, and later outcomes of its aggregate
// are stored behind it. Ebb cannot tell a bad outcome from a failing service, and this treats both
// alike. If a call cannot be sent, or many fail in a row, the rest of the backlog stays in Kafka.
//
// A delayed outcome has no limit on its attempts, because every outage of the service would
// otherwise need an operator.
//
// A rejected outcome becomes an ordinary dead letter, and retrying it publishes the saga's outcome
// again.
package outcomes
