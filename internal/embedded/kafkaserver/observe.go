package kafkaserver

import (
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// allKeys matches every request type.
const allKeys = -1

// renewAfter is how many requests an observer sees before it is replaced.
const renewAfter = 10_000

// observe calls fn sequentially for each request with the given key, before the broker handles it.
// The observer is replaced periodically because kfake retains, per observer, the last request of
// every past connection, including whole record batches.
func observe(cluster *kfake.Cluster, key int16, fn func(kmsg.Request)) {
	seen := 0
	cluster.ControlKey(key, func(req kmsg.Request) (kmsg.Response, error, bool) {
		fn(req)
		seen++
		if seen == renewAfter {
			cluster.DropControl()
			observe(cluster, key, fn)
		}
		return nil, nil, false // let the broker respond
	})
}
