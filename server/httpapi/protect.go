package httpapi

import (
	"maps"
	"net/http"
)

// protection is what every answer tells a browser: to load nothing but what this node serves and run
// no script within a page, to show the answer in no other page, to keep no copy, to take it for
// nothing else than it says, and to tell other sites nothing of where it was.
var protection = http.Header{
	"Content-Security-Policy":    {"default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"},
	"X-Content-Type-Options":     {"nosniff"},
	"Referrer-Policy":            {"no-referrer"},
	"Cross-Origin-Opener-Policy": {"same-origin"},
	"Cache-Control":              {"no-store"},
}

// onlyTLS has a browser ask by TLS alone for a year.
var onlyTLS = []string{"max-age=31536000"}

// protect sets the headers that protect who asks. A handler may say otherwise.
func protect(h http.Header, r *http.Request) {
	maps.Copy(h, protection)
	if r.TLS != nil || r.Header.Get("X-Forwarded-Proto") == "https" {
		h["Strict-Transport-Security"] = onlyTLS
	}
}
