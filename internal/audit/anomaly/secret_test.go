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
	filler := strings.Repeat("a1B2c3D4e5", 5)
	for text, want := range map[string]string{
		"the key is AKIA" + "IOSFODNN7EXAMPLE":                               "an AWS access key",
		"-----BEGIN RSA PRIVATE " + "KEY-----\nMII":                          "a private key",
		"ghp_" + filler[:36]:                                                 "a GitHub token",
		"xoxb-" + filler[:24]:                                                "a Slack token",
		"AIza" + filler[:35]:                                                 "a Google API key",
		"sk_live_" + filler[:24]:                                             "a Stripe key",
		"Bearer tp_" + filler[:43]:                                           "a Tradepost token",
		"eyJ" + filler[:20] + ".eyJ" + filler[:20] + "." + filler[:30]:       "a signed token (JWT)",
		"my login: ana, password: Summer2026!":                               "a password",
		"Passwort=geheim99":                                                  "a password",
		"card 4111 1111 1111 1111, 12/27":                                    "a card number",
		"378282246310005":                                                    "a card number",
		"4111 1111 1111 1112":                                                "",
		"order 4111111111111112, shipped":                                    "",
		"the password: see the wiki; Ana has forgotten it":                   "",
		"password: https://wiki.example/2026":                                "",
		"call +351 21 555 0199 or +49 30 1234 5678 90, invoice 2026-0000001": "",
		"AKIA is no key":                                                     "",
	} {
		if got := strings.Join(FindSecretKinds(text), ", "); got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}

// Real CRM data contains almost no secrets, so this test measures false positives.
func TestSecrets_InRealData(t *testing.T) {
	lines, found := 0, map[string][]string{}
	dataSets := []string{
		"northwind", "classicmodels", "maven-crm", "crm-vendor-samples", "vcard", "ical", "cfpb-complaints",
		"names", "address", "phone", "email",
	}
	for _, dir := range dataSets {
		err := filepath.WalkDir(filepath.Join("../../../../shared/data", dir), func(path string, d fs.DirEntry, err error) error {
			ext := filepath.Ext(path)
			compressed := ext == ".zst" || ext == ".gz" || ext == ".zip" || ext == ".xlsx"
			if err != nil || d.IsDir() || compressed {
				return nil // the data set may be missing
			}
			f, err := os.Open(path)
			if err != nil {
				return err
			}
			defer f.Close()
			for s := bufio.NewScanner(f); s.Scan() && lines < 300_000; lines++ {
				for _, kind := range FindSecretKinds(s.Text()) {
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
		t.Skip("the data sets are not available")
	}
	total := 0
	for kind, paths := range found {
		total += len(paths)
		t.Logf("%s: %d, as in %s", kind, len(paths), paths[0])
	}
	if t.Logf("%d lines", lines); total > lines/50_000 {
		t.Errorf("%d of %d lines were flagged as secrets", total, lines)
	}
}

func BenchmarkSecrets(b *testing.B) {
	text := strings.Repeat("Ana called at 10:30 to ask when order 10248 will arrive; call +351 21 555 0199. ", 5)
	for b.Loop() {
		FindSecretKinds(text)
	}
}
