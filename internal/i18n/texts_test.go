package i18n

import "testing"

func TestTexts(t *testing.T) {
	for _, c := range []struct{ language, got, want string }{
		{"fr-CA", AppTexts("fr-CA").Label("Account"), "Compte"},
		{"unsupported language", AppTexts("xx", "").Label("Account"), "Account"},
		{"custom label", AppTexts("fr").Label("Our box"), "Our box"},
		{"placeholders", AppTexts("en").Say("{seconds} s ago", "seconds", "5"), "5 s ago"},
	} {
		if c.got != c.want {
			t.Errorf("%s: got %q, want %q", c.language, c.got, c.want)
		}
	}
	for _, language := range Languages {
		if n := len(AppTexts(language).texts); n < 500 {
			t.Errorf("%s: got %d texts, want at least 500", language, n)
		}
	}
}
