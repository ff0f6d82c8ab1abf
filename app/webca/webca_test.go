package webca_test

import (
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"slices"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app/webca"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

var now = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

var policy = webca.Policy{Nodes: []webca.Node{
	{ID: 1, Site: "hq", Master: true, Host: "hq1.example.co.uk"},
	{ID: 2, Site: "hq", Master: true, Host: "203.0.113.5"},
	{ID: 3, Site: "hq", Master: true, Host: "hq3.internal"},
	{ID: 4, Site: "lisbon", Host: "lisbon.example.co.uk"},
	{ID: 5, Site: "leeds", Host: "leeds-crm"},
	{ID: 6, Site: "thief", Host: "www.bank.co.uk"},
	{ID: 7, Site: "thief", Host: "com"},
	{ID: 8, Site: "faro", Host: "10.0.0.7"},
}}

func sign(ca webca.CA, host string) *x509.Certificate {
	block, _ := pem.Decode(must(ca.Sign(host, must(auth.NewCSR(must(auth.NewKey()))), now)))
	return must(x509.ParseCertificate(block.Bytes))
}

func TestCA_ItsKeyIsUselessForOtherNames(t *testing.T) {
	ca, roots := webca.Of(must(auth.NewCA("tp-1", now, rand.Reader))), x509.NewCertPool()
	root := must(ca.Certificate(policy))
	if !root.PermittedDNSDomainsCritical || !root.MaxPathLenZero || !slices.Equal(root.ExtKeyUsage, []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}) {
		t.Error("want critical constraints, no intermediates and only server authentication")
	}
	roots.AddCert(root)
	for host, want := range map[string]bool{
		"a.crm.internal": true, "pc.home.arpa": true, "192.168.1.9": true, "fd00::1": true,
		"lisbon.example.co.uk": true, "leeds-crm": true, "203.0.113.5": true,
		"hq1.example.co.uk": false, "mail.example.co.uk": false, "www.bank.co.uk": false, "bank.com": false,
		"internal.com": false, "203.0.113.6": false, "2001:db8::1": false,
	} {
		_, err := sign(ca, host).Verify(x509.VerifyOptions{DNSName: host, Roots: roots, CurrentTime: now})
		if (err == nil) != want {
			t.Errorf("%s: got %v, want valid: %t", host, err, want)
		}
	}
}

func TestCA_FollowsFromTheClusterCA(t *testing.T) {
	cluster := must(auth.NewCA("tp-1", now, rand.Reader))
	restored := must(auth.RestoreCA(cluster.Cert.Raw, must(cluster.KeyDER())))
	root := must(webca.Of(cluster).Certificate(policy))
	if !root.Equal(must(webca.Of(restored).Certificate(policy))) {
		t.Error("another master has another web CA")
	}
	other := must(webca.Of(must(auth.NewCA("tp-1", now, rand.Reader))).Certificate(policy))
	if auth.Pin(root) == auth.Pin(cluster.Cert) || auth.Pin(root) == auth.Pin(other) {
		t.Error("the web CA does not have its own key")
	}
}

func TestSign_OutlastsEveryOutage(t *testing.T) {
	cert := sign(webca.Of(must(auth.NewCA("tp-1", now, rand.Reader))), "a.internal")
	if cert.NotAfter.After(cert.NotBefore.AddDate(0, 0, 824)) {
		t.Error("Apple's systems refuse this lifetime")
	}
	tooLate := cert.NotAfter.Add(-auth.NodeCertTTL).AddDate(0, 0, -auth.MaxOfflineDays)
	if webca.RenewalDue(cert, now) || !webca.RenewalDue(cert, tooLate) || !webca.RenewalDue(cert, now.AddDate(-1, 0, 0)) {
		t.Error("want a renewal well before the end and after a clock correction, but not at once")
	}
}

func TestPolicy_NewBranch(t *testing.T) {
	for host, want := range map[string]struct{ signed, accepted bool }{
		"porto.crm.internal": {true, true}, "10.0.0.7": {true, true}, "porto-crm": {true, true},
		"porto.example.co.uk": {true, true},
		"porto.other.co.uk":   {false, true}, "example.co.uk": {false, true}, "myexample.co.uk": {false, true},
		"hq3.internal": {}, "leeds-crm": {}, "198.51.100.7": {}, "london": {}, "za": {}, "ck": {},
		"com": {}, "net": {}, "org": {}, "uk": {}, "de": {}, "nl": {}, "ca": {}, "arpa": {}, "xn--p1ai": {},
	} {
		signErr, urlErr := policy.Check(webca.Node{Site: "porto", Host: host}), policy.CheckURL("https://"+host+":8443", "porto", false)
		if (signErr == nil) != want.signed || (urlErr == nil) != want.accepted {
			t.Errorf("%s: got %v and %v, want %+v", host, signErr, urlErr, want)
		}
	}
}

func TestPolicy_HostedBranchGetsNoNameOfAnotherOrganization(t *testing.T) {
	for _, domain := range []string{"crm.example.com", "crm.internal", "crm"} {
		p := webca.Policy{Hosted: true, Nodes: []webca.Node{{ID: 1, Master: true, Host: "acme." + domain}}}
		for prefix, want := range map[string]bool{
			"porto.acme.": true, "": false, "acme.": false, "other.": false, "porto.other.": false, "notacme.": false,
		} {
			if err := p.Check(webca.Node{Host: prefix + domain}); (err == nil) != want {
				t.Errorf("%s: got %v, want signed: %t", prefix+domain, err, want)
			}
		}
		if err := p.Check(webca.Node{Host: "porto.acme.lan"}); err != nil {
			t.Errorf("outside %s: %v", domain, err)
		}
	}
}
