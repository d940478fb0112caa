package invoices

import (
	"os"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/consumers"
	"github.com/ebbline/ebb/consumers/consumertest"
)

func TestFlows(t *testing.T) {
	db, err := pgxpool.New(t.Context(), os.Getenv("INVOICES_TEST_DSN"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	err = consumertest.RunFlows(t.Context(), consumertest.Flows{
		Path:  "../..",
		Setup: func(client *consumers.Client) { consumers.Add(client, "invoices", Books{DB: db}) },
	})
	if err != nil {
		t.Fatal(err)
	}
}
