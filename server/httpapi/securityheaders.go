package httpapi

import (
	"maps"
	"net/http"
)

// securityHeaders are set on every response. They forbid resources from other origins, inline scripts,
// framing, caching, MIME sniffing and sending the referrer.
var securityHeaders = http.Header{
	"Content-Security-Policy": {
		"default-src 'none'; script-src 'self'; style-src 'self'; font-src 'self'; img-src 'self' data:; " +
			"connect-src 'self'; frame-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'; " +
			"require-trusted-types-for 'script'; trusted-types 'none'",
	},
	"X-Content-Type-Options":     {"nosniff"},
	"Referrer-Policy":            {"no-referrer"},
	"Cross-Origin-Opener-Policy": {"same-origin"},
	"Cache-Control":              {"no-store"},
}

// hsts makes browsers use only HTTPS for one year.
var hsts = []string{"max-age=31536000"}

// SetSecurityHeaders sets the default security headers. A handler may override them.
func SetSecurityHeaders(h http.Header, r *http.Request) {
	maps.Copy(h, securityHeaders)
	if r.TLS != nil || r.Header.Get("X-Forwarded-Proto") == "https" {
		h["Strict-Transport-Security"] = hsts
	}
}
