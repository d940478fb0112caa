package theme

import "net/http"

// SetSecurityHeaders disables every browser capability that the pages do not need, including inline
// scripts, inline styles and resources from other hosts.
func SetSecurityHeaders(h http.Header) {
	h.Set("Content-Security-Policy", "default-src 'none'; style-src 'self'; script-src 'self'; img-src 'self'; connect-src 'self'; "+
		"form-action 'self'; base-uri 'none'; frame-ancestors 'none'")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("X-Frame-Options", "DENY")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	// Avoid no-referrer because it makes browsers submit forms with `Origin: null`, which a
	// cross-origin page can also send.
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")
}

// ErrorTitle returns the heading of the page for an HTTP error status.
func ErrorTitle(status int) string {
	switch status {
	case http.StatusForbidden:
		return "You do not have permission"
	case http.StatusNotFound:
		return "Page not found"
	case http.StatusConflict:
		return "This is not possible right now"
	case http.StatusBadGateway, http.StatusServiceUnavailable:
		return "Temporarily unavailable"
	case http.StatusInternalServerError:
		return "Something went wrong"
	}
	return "This request is not valid"
}
