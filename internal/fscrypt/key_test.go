package fscrypt_test

import (
	"bytes"
	"crypto/rand"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/fscrypt"
)

// TestKey checks that an unlock key round-trips, and that a wrong or transposed digit is detected and
// attributed to its group.
func TestKey(t *testing.T) {
	for range 50 {
		var k fscrypt.Key
		rand.Read(k[:])
		text := k.String()
		for _, form := range []string{text, strings.ReplaceAll(text, "-", " ") + "\r\n", strings.ReplaceAll(text, "-", "")} {
			if got, err := fscrypt.ParseKey(form); err != nil || got != k {
				t.Fatalf("%q: %v", form, err)
			}
		}
		for i := range text {
			if text[i] == '-' {
				continue
			}
			wrong := []byte(text)
			wrong[i] = '0' + (wrong[i]-'0'+1)%10
			group := "group " + string(rune('1'+i/7))
			if _, err := fscrypt.ParseKey(string(wrong)); crm.CodeOf(err) != fscrypt.CodeInvalidKey || !strings.Contains(err.Error(), group) {
				t.Fatalf("%s for %s: %v", wrong, text, err)
			}
			if i%7 < 5 {
				wrong := []byte(text)
				wrong[i], wrong[i+1] = wrong[i+1], wrong[i]
				_, err := fscrypt.ParseKey(string(wrong))
				changed := !bytes.Equal(wrong, []byte(text))
				if changed && (crm.CodeOf(err) != fscrypt.CodeInvalidKey || !strings.Contains(err.Error(), group)) {
					t.Fatalf("%s for %s: %v", wrong, text, err)
				}
			}
		}
	}
	for _, text := range []string{"", "12", "O" + strings.Repeat("0", 47), strings.Repeat("0", 54), strings.Repeat("720896", 8)} {
		if _, err := fscrypt.ParseKey(text); crm.CodeOf(err) != fscrypt.CodeInvalidKey {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestKeyID(t *testing.T) {
	want := fscrypt.KeyID{3735928559, 12}
	if got, err := fscrypt.ParseKeyID(" " + want.String() + "\n"); err != nil || got != want {
		t.Errorf("ParseKeyID = %v, %v; want %v", got, err, want)
	}
	for _, text := range []string{"", "1", "0-1", "1-0", "1-2-3", "4294967296-1", "x-1"} {
		if got, err := fscrypt.ParseKeyID(text); crm.CodeOf(err) != crm.CodeInvalid {
			t.Errorf("%q: %v %v", text, got, err)
		}
	}
}
