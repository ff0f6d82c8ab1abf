package anomaly

import (
	"bufio"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestSecrets(t *testing.T) {
	long := strings.Repeat("a1B2c3D4e5", 5)
	for text, want := range map[string]string{
		"the key is AKIA" + "IOSFODNN7EXAMPLE":                               "an AWS access key",
		"-----BEGIN RSA PRIVATE " + "KEY-----\nMII":                          "a private key",
		"ghp_" + long[:36]:                                                   "a GitHub token",
		"xoxb-" + long[:24]:                                                  "a Slack token",
		"AIza" + long[:35]:                                                   "a Google API key",
		"sk_live_" + long[:24]:                                               "a Stripe key",
		"Bearer tp_" + long[:43]:                                             "a token of this CRM",
		"eyJ" + long[:20] + ".eyJ" + long[:20] + "." + long[:30]:             "a signed token (JWT)",
		"his login: ana, password: Summer2026!":                              "a password",
		"Passwort=geheim99":                                                  "a password",
		"card 4111 1111 1111 1111, 12/27":                                    "a card number",
		"378282246310005":                                                    "a card number",
		"4111 1111 1111 1112":                                                "",
		"order 4111111111111112, shipped":                                    "",
		"the password: see the wiki; he has forgotten it":                    "",
		"password: https://wiki.example/2026":                                "",
		"call +351 21 555 0199 or +49 30 1234 5678 90, invoice 2026-0000001": "",
		"AKIA is no key":                                                     "",
	} {
		if got := strings.Join(Secrets(text), ", "); got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}

// What people write in real CRMs holds next to no secrets, so next to nobody is warned in vain.
func TestSecrets_InRealData(t *testing.T) {
	lines, found := 0, map[string][]string{}
	for _, dir := range []string{"northwind", "classicmodels", "maven-crm", "crm-vendor-samples", "vcard", "ical", "cfpb-complaints", "names", "address", "phone", "email"} {
		err := filepath.WalkDir(filepath.Join("../../../../shared/data", dir), func(path string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() || filepath.Ext(path) == ".zst" || filepath.Ext(path) == ".gz" || filepath.Ext(path) == ".zip" || filepath.Ext(path) == ".xlsx" {
				return nil // it may not be beside the repository
			}
			f, err := os.Open(path)
			if err != nil {
				return err
			}
			defer f.Close()
			for s := bufio.NewScanner(f); s.Scan() && lines < 300_000; lines++ {
				for _, kind := range Secrets(s.Text()) {
					found[kind] = append(found[kind], path)
				}
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if lines == 0 {
		t.Skip("the data sets are not beside the repository")
	}
	all := 0
	for kind, where := range found {
		all += len(where)
		t.Logf("%s: %d, as in %s", kind, len(where), where[0])
	}
	if t.Logf("%d lines", lines); all > lines/50_000 {
		t.Errorf("%d of %d lines are taken for secrets", all, lines)
	}
}

func BenchmarkSecrets(b *testing.B) {
	text := strings.Repeat("He has called at 10:30 and asks when order 10248 comes; call +351 21 555 0199. ", 5)
	for b.Loop() {
		Secrets(text)
	}
}
