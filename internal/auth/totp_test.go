package auth

import (
	"strings"
	"testing"
	"time"
)

// The RFC's test vectors have eight digits; a six-digit code is the last six.
func TestTOTP_RFC6238(t *testing.T) {
	vectors := map[int64]string{
		59: "94287082", 1111111109: "07081804", 1111111111: "14050471",
		1234567890: "89005924", 2000000000: "69279037", 20000000000: "65353130",
	}
	for at, want := range vectors {
		if got := TOTP(totpBase32.EncodeToString([]byte("12345678901234567890"))).Code(time.Unix(at, 0)); got != want[2:] {
			t.Errorf("at %d: got %s, want %s", at, got, want[2:])
		}
	}
}

func TestTOTP_Check(t *testing.T) {
	secret, now := NewTOTP(), time.Unix(1_800_000_000, 0)
	code, step := secret.Code(now), now.Unix()/totpStep
	for offset, want := range map[time.Duration]int64{0: step, 30 * time.Second: step, -30 * time.Second: step, time.Minute: 0, -time.Minute: 0} {
		if got := secret.Check(code[:3]+" "+code[3:], now.Add(offset)); got != want {
			t.Errorf("after %v: got %d, want %d", offset, got, want)
		}
	}
	for _, wrong := range []string{"", "0", strings.Repeat("0", 7), code + "0"} {
		if secret.Check(wrong, now) != 0 {
			t.Errorf("%q was accepted", wrong)
		}
	}
	if TOTP("damaged!").Check("", now) != 0 || TOTP("").Check("", now) != 0 {
		t.Error("an invalid secret accepted an empty code")
	}
}
