package httpcall

import (
	"bytes"
	"io"
	"net/http"
)

// EchoHost is the host of trial destinations. The sender answers its requests itself, with status 200 and
// the request's body, so that a trial needs no server in any deployment. RFC 6761 reserves the
// top-level domain, so no real API has this name.
const EchoHost = "echo.invalid"

func echoResponse(body []byte) *http.Response {
	return &http.Response{
		StatusCode:    http.StatusOK,
		Header:        http.Header{"Content-Type": {"application/json"}},
		ContentLength: int64(len(body)),
		Body:          io.NopCloser(bytes.NewReader(body)),
	}
}
