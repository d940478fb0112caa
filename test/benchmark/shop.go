package main

import (
	"context"
	"fmt"
	"net/http/httptest"

	"github.com/ebbline/ebb/internal/process/runfile"
)

// shop is a source with a plain outbox table, for scenarios that need workloads other than the
// sample's. Its destinations are named d0, d1 and so on, and all call one receiver.
type shop struct {
	*host
	api     *receiver
	console string // URL; empty if the shop is split
}

// shopConfig describes the destinations of a shop.
type shopConfig struct {
	subscribers int  // destinations that receive every event
	bystanders  int  // destinations that subscribe only to a type that is never published
	sendPadding bool // requests include the event's padding
	split       bool // start only the infrastructure and the relay
	// specialists replace the subscribers and bystanders.
	specialists []specialist
}

// specialist is a destination that receives one event type. keys are added to its file.
type specialist struct{ on, keys string }

const (
	shopTable = `CREATE TABLE public.outbox (
	id uuid PRIMARY KEY DEFAULT gen_random_uuid(), aggregateid text NOT NULL, type text NOT NULL, payload json NOT NULL)`

	shopSource = `aggregate: purchase
outbox: { table: public.outbox }
created_by: Created
unique_by: { Created: once, Changed: id, Archived: id, Shipped: once, Returned: $.number }
`

	shopDestination = `destination: %[1]s
aggregate: purchase
on: %[2]s
on_rejected: compensate
base_url: %[3]s
idempotent: true
concurrency: 64
request:
  url: /%[1]s
  body: { aggregate: "{{ meta.aggregateId }}", number: "{{ event.number }}", padding: "%[4]s" }
result:
  - succeeded: status == 200
  - pending: status == 202
poll: { url: "/%[1]s", result: [{ succeeded: response.done }] }
undo: none
retry: { retry_after: { cap: 1h } }
breaker: { probe_max: 1s }
`
)

// withShop calls run with a running shop on a fresh host.
func (b *bench) withShop(ctx context.Context, cfg shopConfig, run func(context.Context, shop) error) error {
	return b.withHost(ctx, withStatistics, func(ctx context.Context, h *host) (err error) {
		s := shop{host: h, api: newReceiver(h.fail)}
		server := httptest.NewServer(s.api)
		h.cleanup(server.Close)
		if _, err := h.db.Exec(ctx, shopTable); err != nil {
			return err
		}
		if err := cfg.writeFiles(h, server.URL); err != nil {
			return err
		}
		var at runfile.File
		if cfg.split {
			_, err = h.upSplit(ctx, "relay")
		} else {
			at, err = h.up(ctx)
		}
		if err != nil {
			return err
		}
		s.console = at.HTTP
		return run(ctx, s)
	})
}

func (cfg shopConfig) writeFiles(h *host, url string) error {
	files := map[string]string{"sources/purchase.yaml": shopSource}
	for i := range cfg.subscribers + cfg.bystanders {
		name := fmt.Sprint("d", i)
		types := "[Created, Changed]"
		padding := ""
		if i >= cfg.subscribers {
			types = "Archived"
		}
		if cfg.sendPadding {
			padding = "{{ event.padding }}"
		}
		files["consumers/"+name+".yaml"] = fmt.Sprintf(shopDestination, name, types, url, padding)
	}
	for i, d := range cfg.specialists {
		name := fmt.Sprint("d", i)
		files["consumers/"+name+".yaml"] = fmt.Sprintf(shopDestination, name, d.on, url, "") + d.keys
	}
	for name, text := range files {
		if err := h.writeFile(name, []byte(text)); err != nil {
			return err
		}
	}
	return nil
}

// padding is a range of event sizes, in kilobytes of random hexadecimal text.
type padding struct{ min, max int }

// writeOrders commits the create events of n aggregates, whose sizes are spread evenly over a range.
func (s shop) writeOrders(ctx context.Context, n int, p padding) error {
	_, err := s.db.Exec(ctx, `INSERT INTO public.outbox (aggregateid, type, payload)
SELECT 'order-' || i, 'Created', json_build_object('number', 1, 'padding', (
	SELECT coalesce(string_agg(md5(random()::text), ''), '') FROM generate_series(1, ($2::int + i % ($3::int - $2 + 1)) * 1000 / 32)))
FROM generate_series(1, $1::int) AS i`, n, p.min, p.max)
	return err
}

// hotID is the ID of the aggregate that writeQueue writes.
const hotID = "hot"

// writeQueue commits n events of one aggregate: a create followed by changes.
func (s shop) writeQueue(ctx context.Context, n int) error {
	_, err := s.db.Exec(ctx, `INSERT INTO public.outbox (aggregateid, type, payload)
SELECT $1, CASE i WHEN 1 THEN 'Created' ELSE 'Changed' END, json_build_object('number', i)
FROM generate_series(1, $2::int) AS i`, hotID, n)
	return err
}

// awaitRows waits until a FROM clause selects at least n rows.
func (s shop) awaitRows(ctx context.Context, n int, from string) error {
	return await(ctx, from, n, func() int { return s.count(ctx, from) })
}

// awaitPublished waits until the relay has published all committed events.
func (s shop) awaitPublished(ctx context.Context) error {
	var end string
	if err := s.db.QueryRow(ctx, "SELECT pg_current_wal_lsn()::text").Scan(&end); err != nil {
		return err
	}
	return until(ctx, "published events", func() bool {
		return s.count(ctx, "pg_replication_slots WHERE confirmed_flush_lsn < $1::text::pg_lsn", end) == 0
	})
}

// awaitConsumed waits until the destinations have read n records in total.
func (s shop) awaitConsumed(ctx context.Context, n int) error {
	return await(ctx, "consumed records", n, func() int {
		return int(s.number(ctx, "SELECT coalesce(sum(next_offset), 0) FROM ebb.offsets"))
	})
}

// settle waits until n requests have taken effect, and checks that Ebb has recorded exactly those
// as succeeded or pending.
func (s shop) settle(ctx context.Context, n int) error {
	const accepted = "ebb.steps WHERE state = 'SUCCEEDED' OR response_kind = 'polled'"
	if err := await(ctx, "accepted requests", n, s.api.effects); err != nil {
		return err
	}
	if err := s.awaitRows(ctx, n, accepted); err != nil {
		return err
	}
	steps := s.count(ctx, accepted)
	effects := s.api.effects()
	if steps != n || effects != n {
		return fmt.Errorf("want %d accepted requests, but Ebb recorded %d and the API %d", n, steps, effects)
	}
	return nil
}
