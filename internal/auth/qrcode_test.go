package auth

import (
	"bytes"
	"image/color"
	"image/png"
	"testing"
)

func TestQRCode_HasQuietZoneAndFinderPattern(t *testing.T) {
	encoded, err := TOTP("JBSWY3DPEHPK3PXP").QRCode("ana@example.com")
	if err != nil {
		t.Fatal(err)
	}
	picture, err := png.Decode(bytes.NewReader(encoded))
	if err != nil {
		t.Fatal(err)
	}
	const diagonal = "....#.###.#."
	for i, want := range diagonal {
		isBlack := picture.At(i*qrModule, i*qrModule) == color.Gray{}
		if isBlack != (want == '#') {
			t.Errorf("module %d of the diagonal: black is %v, want %s", i, isBlack, diagonal)
		}
	}
}
