// Package consumertest tests the handlers of package consumers, without Kafka or a running installation. The
// handlers call your own fakes or test servers.
//
//   - [RunFlows] plays a project's flows through the handlers, on the engine of `ebb test`.
//   - [WhatIf] lists how those flows end if one thing goes differently.
//   - [CheckContract] checks that a handler can be retried and looked up, as its destination file claims.
//
// Like [testing/fstest.TestFS], each reports a failure as an error:
//
//	func TestFlows(t *testing.T) {
//		err := consumertest.RunFlows(t.Context(), consumertest.Flows{
//			Path: "../..",
//			Setup: func(client *consumers.Client) {
//				consumers.Add(client, "payments", Payments{bank: newFakeBank()})
//			},
//		})
//		if err != nil {
//			t.Fatal(err)
//		}
//	}
//
// `ebb init --handler` writes such a test, with a flow and a fake. Keep `ebb test` in your CI too, because it
// runs the flows that call no handler.
//
// The guide is docs/guides/go-consumer.md, and docs/reference/testing.md describes flow files.
//
// # Flows
//
// A flow does not decide the result of a real handler. It states what the handler must return. To get a rejection
// or a pending result, use an input that causes one, as you would with a provider's test cards.
//
// A call's response is optional. State every value that another file reads. A string that starts with "any-"
// matches any ID, and stands for the same one in the flow's later events, requests and webhooks.
//
// A flow's wait moves only Ebb's clock. Ebb polls the handler afterward, and a poll that the flow does not list
// must return ErrPending.
//
// A flow checks which methods Ebb calls, but not what they do in the external system. To inspect your fake after
// one flow, set Flows.Path to that flow's file.
//
// The handler receives new idempotency keys in every run. Flows and the list of [WhatIf] call them test-key and
// test-undo-key. That list is therefore the same every time, unless your fake generates random IDs.
//
// In a variation, a call that turns out to be pending is polled once, and no webhook arrives for it. A call that
// keeps failing is attempted ten times.
//
// # Contracts
//
// Run [CheckContract] against the real system if you can, such as a database or a provider's sandbox. Set
// Contract.Effects for every call that changes something, even one without an undo, such as an email. It reveals a
// duplicate even if both calls return the same output.
//
// CheckContract does not call Abort. Test that with a flow in which a pending call times out or is canceled.
//
// # PostgreSQL
//
// RunFlows and WhatIf start a temporary server. They use an installed version 14 or later, and download one
// otherwise. To use a running server instead, set EBB_SCRATCH_POSTGRES to its URL. That role must be allowed to
// create databases.
package consumertest
