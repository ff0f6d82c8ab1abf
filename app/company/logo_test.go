package company

import (
	"bytes"
	"encoding/base64"
	"image"
	"image/png"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

func TestValidateLogo(t *testing.T) {
	encode := func(width int) []byte {
		var b bytes.Buffer
		if err := png.Encode(&b, image.NewGray(image.Rect(0, 0, width, 8))); err != nil {
			t.Fatal(err)
		}
		return b.Bytes()
	}
	url := func(format string, content []byte) string {
		return "data:image/" + format + ";base64," + base64.StdEncoding.EncodeToString(content)
	}
	validate := func(logo string) error {
		cells := []crm.Input{{Field: catalog.LetterheadLogo, Value: crm.TextValue(logo)}}
		op := crm.Op{Kind: crm.OpPatch, Entity: catalog.Letterhead, Cells: cells}
		return ValidateLogo(nil, &crm.Request{Ops: []crm.Op{op}}, time.Time{})
	}
	valid, svg := encode(maxLogoSide), []byte(`<svg onload="alert(1)"/>`)
	if err := validate(url("png", valid)); err != nil {
		t.Errorf("valid logo: %v", err)
	}
	for name, logo := range map[string]string{
		"SVG":          url("svg+xml", svg),
		"SVG as PNG":   url("png", svg),
		"PNG as JPEG":  url("jpeg", valid),
		"truncated":    url("png", valid[:len(valid)-20]),
		"too wide":     url("png", encode(maxLogoSide+1)),
		"markup":       url("png", valid) + `" onerror="alert(1)`,
		"other server": "https://example.com/logo.png",
	} {
		if err := validate(logo); crm.CodeOf(err) != crm.CodeInvalid {
			t.Errorf("%s: got %v, want invalid", name, err)
		}
	}
}
