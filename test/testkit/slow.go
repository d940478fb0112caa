package testkit

import "testing"

// Slow skips the test under -short. `make test` passes that flag, and `make test-e2e` does not.
func Slow(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("slow; run make test-e2e")
	}
}
