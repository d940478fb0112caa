package schemas_test

import (
	"math/big"
	"testing"

	"github.com/twmb/franz-go/pkg/sr/srfake"

	"github.com/ebbline/ebb/schemas"
)

func BenchmarkCodec(b *testing.B) {
	registry := srfake.New()
	b.Cleanup(registry.Close)
	client, err := schemas.NewClient(schemas.ClientConfig{Events: schemas.AllEvents(), URLs: []string{registry.URL()}})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(client.Close)
	if _, err := client.Register(b.Context()); err != nil {
		b.Fatal(err)
	}
	codec := schemas.NewCodec(client)
	amount := big.NewRat(1234567890, 100)
	order := &schemas.OrderCreated{
		OrderID: 1, CustomerID: "customer-123", TotalAmount: amount, Currency: "USD", ShippingType: "domestic", CreatedAt: at,
	}
	payload, err := codec.Encode(b.Context(), order)
	if err != nil {
		b.Fatal(err)
	}
	b.Run("encode", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			_, _ = codec.Encode(b.Context(), order)
		}
	})
	step := schemas.StepEvent{
		Type: schemas.EventStepSucceeded, AggregateID: "1", Destination: "billing", Direction: "do",
		Request: make([]byte, 800), Response: make([]byte, 80),
		UndoRequest: make([]byte, 700),
	}
	b.Run("encode a step", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			_, _ = codec.Encode(b.Context(), step)
		}
	})
	b.Run("decode to JSON", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			_, _ = codec.Decode(b.Context(), payload)
		}
	})
	b.Run("decode into type", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			_, _ = codec.DecodeMessage(b.Context(), payload)
		}
	})
}
