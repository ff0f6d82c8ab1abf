package company_test

import (
	"bytes"
	"encoding/base64"
	"errors"
	"image"
	"image/jpeg"
	"image/png"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app/company"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

const (
	maxLogoSide = 1024
	startOfScan = "\xff\xda" // a JPEG marker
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
		return company.ValidateLogo(nil, &crm.Request{Ops: []crm.Op{op}}, time.Time{})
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

func FuzzDecodeLogo(f *testing.F) {
	for _, width := range []int{8, maxLogoSide + 1} {
		var asPNG, asJPEG bytes.Buffer
		picture := image.NewGray(image.Rect(0, 0, width, 8))
		if err := errors.Join(png.Encode(&asPNG, picture), jpeg.Encode(&asJPEG, picture, nil)); err != nil {
			f.Fatal(err)
		}
		f.Add(asPNG.Bytes())
		f.Add(asJPEG.Bytes())
		scan := asJPEG.Bytes()[bytes.Index(asJPEG.Bytes(), []byte(startOfScan)) : asJPEG.Len()-2]
		f.Add(bytes.Replace(asJPEG.Bytes(), scan, bytes.Repeat(scan, 100), 1))
	}
	f.Fuzz(func(t *testing.T, content []byte) {
		for _, format := range []string{"png", "jpeg"} {
			logo, err := company.DecodeLogo("data:image/" + format + ";base64," + base64.StdEncoding.EncodeToString(content))
			if err == nil && max(logo.Bounds().Dx(), logo.Bounds().Dy()) > maxLogoSide {
				t.Errorf("decoded an image of %v", logo.Bounds())
			}
		}
	})
}
