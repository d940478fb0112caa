package services

import (
	"github.com/ebbline/ebb/internal/destinations/awsauth"
	"github.com/ebbline/ebb/internal/destinations/config"
)

// Lookup returns the credentials with which this process sends HTTP requests.
func Lookup() config.Lookup {
	lookup := config.OSLookup()
	lookup.NewAWSSigner = awsauth.NewSigner
	return lookup
}
