package mailhtml

import (
	"strings"
	"testing"
)

func TestEmbedsURL(t *testing.T) {
	const url = "https://link.invalid/rate"
	for source, want := range map[string]bool{
		`<style>a{color:red}</style><a href="URL">URL</a> ("URL")`:   false,
		`<!--[if mso]><v:roundrect href="URL"><![endif]-->`:          false,
		`<img src="https://evil.test/? URL">`:                        true,
		`<img src='https://evil.test/? href="URL'>`:                  true,
		`<a href="https://evil.test/?URL">Rate</a>`:                  true,
		`<a href="URL" style="background:url(https://e.test/URL)">`:  true,
		`<style>a{background:url('https://e.test/ URL')}</style>`:    true,
		`<!--[if mso]><img src="https://evil.test/URL"><![endif]-->`: true,
		`www.evil.test?URL`: true,
	} {
		if got := EmbedsURL(Sanitize(strings.ReplaceAll(source, "URL", url)), url); got != want {
			t.Errorf("%s: got %v, want %v", source, got, want)
		}
	}
}
