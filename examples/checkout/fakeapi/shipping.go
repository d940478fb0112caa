package fakeapi

import (
	"encoding/json"
	"net/http"
)

// UnservedCountry is the country for which the carrier sells no labels.
const UnservedCountry = "AQ"

// A Label is purchased until it is voided or used.
type Label struct {
	ID        string `json:"id"`
	Status    string `json:"status"`
	Reference string `json:"reference"`
	Country   string `json:"country"`
}

func (s *Server) buyLabel(_ *http.Request, body []byte) reply {
	var l Label
	if err := json.Unmarshal(body, &l); err != nil {
		return invalid
	}
	if l.Country == UnservedCountry {
		return s.refuse(l.Reference, http.StatusUnprocessableEntity, "country_not_served")
	}
	l.ID = s.newID("label")
	l.Status = "purchased"
	s.labels[l.ID] = &l
	s.record(l.Reference, "label bought")
	return success(l)
}

func (s *Server) voidLabel(r *http.Request, _ []byte) reply {
	l, ok := s.labels[r.PathValue("id")]
	if !ok {
		return notFound
	}
	if l.Status == "used" {
		return s.refuse(l.Reference, http.StatusUnprocessableEntity, "already_used")
	}
	if l.Status == "purchased" {
		l.Status = "voided"
		s.record(l.Reference, "label voided")
	}
	return success(l)
}

// UseLabel records that the carrier has scanned an existing label, which can then no longer be voided.
func (s *Server) UseLabel(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.labels[id].Status = "used"
}
