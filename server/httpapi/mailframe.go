package httpapi

import (
	"io"
	"net/http"
)

// mailFramePolicy allows the styles of an email, but no scripts, forms, frames or pop-ups.
const mailFramePolicy = "default-src 'none'; sandbox allow-same-origin; base-uri 'none'; form-action 'none'; frame-ancestors 'self'; "

// serveMailFrame returns the empty document into which the web app writes an email. A frame without a URL would inherit
// the app's policy, which forbids inline styles. The parameter "remote" allows images and fonts from other hosts.
func serveMailFrame(x *exchange, r *http.Request) error {
	sources := "style-src 'unsafe-inline'; img-src data:"
	if r.URL.Query().Has("remote") {
		sources = "style-src 'unsafe-inline' https:; img-src data: https: http:; font-src data: https:"
	}
	x.Header().Set("Content-Security-Policy", mailFramePolicy+sources)
	x.Header().Set("Content-Type", "text/html; charset=utf-8")
	_, err := io.WriteString(x, "<!doctype html>")
	return err
}
