package main

import (
	"fmt"
	"net/http"
)

// addRoutes lets a reader see the providers' records, and act as a customer. The bank sends its
// webhooks to webhookURL.
func (s *sandbox) addRoutes(mux *http.ServeMux, webhookURL string) {
	mux.HandleFunc("GET /sandbox/records", func(w http.ResponseWriter, _ *http.Request) {
		for _, r := range s.Records() {
			fmt.Fprintf(w, "%-10s %-10s %s\n", r.ID, r.Status, r.Detail)
		}
	})
	mux.Handle("POST /sandbox/approve/{id}", route(func(_ http.ResponseWriter, r *http.Request) error {
		id := r.PathValue("id")
		if err := s.Approve(id); err != nil {
			return fmt.Errorf("%w: %w", errInvalid, err)
		}
		return postJSON(r.Context(), webhookURL, "", map[string]string{"paymentId": id})
	}))
}
