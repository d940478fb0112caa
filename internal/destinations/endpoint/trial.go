package endpoint

import (
	"net/url"

	"github.com/ebbline/ebb/internal/destinations/httpcall"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// IsTrial reports whether a version is that of a trial destination, which calls no API. An event that only such a
// destination has received is not delivered.
func IsTrial(v *sagastore.Version) bool {
	file, err := ParseVersion(v)
	if err != nil {
		return false
	}
	base, err := url.Parse(file.BaseURL.String())
	return err == nil && base.Host == httpcall.EchoHost
}
