package web

import "testing"

func TestTexts(t *testing.T) {
	for _, c := range []struct{ language, got, want string }{
		{"fr-CA", In("fr-CA").Label("Account"), "Compte"},
		{"unsupported language", In("xx", "").Label("Account"), "Account"},
		{"custom label", In("fr").Label("Our box"), "Our box"},
		{"placeholders", In("en").Say("{seconds} s ago", "seconds", "5"), "5 s ago"},
	} {
		if c.got != c.want {
			t.Errorf("%s: %q, want %q", c.language, c.got, c.want)
		}
	}
	for _, language := range Languages {
		if n := len(In(language).texts); n < 500 {
			t.Errorf("%s has %d texts", language, n)
		}
	}
}
