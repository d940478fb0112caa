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
// The guide is docs/guides/test-go-consumer.md, and docs/reference/flows.md describes flow files.
//
// # PostgreSQL
//
// RunFlows and WhatIf start a temporary server. They use an installed version 14 or later, and download one
// otherwise. To use a running server instead, set EBB_SCRATCH_POSTGRES to its URL. That role must be allowed to
// create databases.
package consumertest
