package checksum

import (
	"errors"
	"testing"
)

func TestVerify(t *testing.T) {
	key := []byte("1234")
	v := Add(key, []byte("56789"))
	if want := "\xe3\x06\x92\x8356789"; string(v) != want { // the standard check value of CRC-32C
		t.Errorf("Add = %x, want %x", v, want)
	}
	if body, err := Verify(key, v); err != nil || string(body) != "56789" {
		t.Errorf("Verify = %q, %v", body, err)
	}
	if _, err := Verify([]byte("other"), v); !errors.Is(err, ErrMismatch) {
		t.Errorf("under another key: %v", err)
	}
	for size := range v {
		if _, err := Verify(key, v[:size]); !errors.Is(err, ErrMismatch) {
			t.Errorf("truncated to %d bytes: %v", size, err)
		}
	}
}
