package fakeapi

import (
	"encoding/json"
	"net/http"
)

// A Reservation is reserved until it is released.
type Reservation struct {
	ID        string   `json:"id"`
	Status    string   `json:"status"`
	Reference string   `json:"reference"`
	SKUs      []string `json:"skus"`
}

func (s *Server) reserve(_ *http.Request, body []byte) reply {
	var res Reservation
	if err := json.Unmarshal(body, &res); err != nil {
		return invalid
	}
	wanted := map[string]int{}
	for _, sku := range res.SKUs {
		wanted[sku]++
		if wanted[sku] > s.available[sku] {
			return s.refuse(res.Reference, http.StatusUnprocessableEntity, "out_of_stock")
		}
	}
	for _, sku := range res.SKUs {
		s.available[sku]--
	}
	res.ID = s.newID("res")
	res.Status = "reserved"
	s.reservations[res.ID] = &res
	s.record(res.Reference, "stock reserved")
	return success(res)
}

func (s *Server) release(r *http.Request, _ []byte) reply {
	res, ok := s.reservations[r.PathValue("id")]
	if !ok {
		return notFound
	}
	if res.Status == "reserved" {
		for _, sku := range res.SKUs {
			s.available[sku]++
		}
		res.Status = "released"
		s.record(res.Reference, "stock released")
	}
	return success(res)
}
