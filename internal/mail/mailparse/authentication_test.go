package mailparse

import "testing"

func TestParse_Authentication(t *testing.T) {
	const next = "\r\nAuthentication-Results: "
	for results, want := range map[string]bool{
		"mx; none": false,
		"mx; spf=none; dkim=temperror; dmarc=none":                        false,
		"mx; spf=softfail; dkim=pass header.i=@Acme.test":                 false, // forwarded
		"mx; dkim=fail; spf=pass smtp.mailfrom=b@bounces.acme.test":       false,
		"mx; dmarc=pass header.from=acme.test" + next + "mx; spf=fail":    false,
		"mx; (checked) DMARC=Fail(p=none)":                                true,
		"spf=fail (sender IP is 192.0.2.1) smtp.mailfrom=acme.test":       true,
		"spf=none; compauth=fail reason=001":                              true,
		"mx; nonsense; dkim=fail (2048-bit key; unprotected)":             true,
		"mx; spf=fail; dkim=pass header.d=notacme.test":                   true,
		"mx; spf=fail" + next + "mx; dmarc=pass header.from=acme.test":    true,
		"mx; dmarc=pass" + next + "mx; dmarc=fail":                        true,
		`mx; spf=fail smtp.mailfrom="; dmarc=pass "@acme.test`:            true,
		`mx; spf=none smtp.helo="; dmarc=fail reason="policy"`:            true,
		"mx; dmarc=pass header.from=evil.test\r\nFrom: mallory@evil.test": true,
	} {
		if got := Parse([]byte("From: rui@acme.test" + next + results + "\r\n\r\nHello")).AuthenticationFailed; got != want {
			t.Errorf("%q: got %v, want %v", results, got, want)
		}
	}
}
