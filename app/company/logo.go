package company

import (
	"bytes"
	"encoding/base64"
	"image"
	_ "image/jpeg" // registers the format
	_ "image/png"  // registers the format
	"regexp"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
)

// maxLogoSide limits the width and height of a logo in pixels, because a small file can describe a huge image.
const maxLogoSide = 1024

// maxLogoScans limits the scans of a JPEG image. A scan of a few bytes makes the decoder visit every pixel. Encoders
// write at most about 20.
const maxLogoScans = 32

// startOfScan is the marker of a scan (ITU-T T.81, table B.1).
const startOfScan = "\xff\xda"

// decoding is held while an image is decoded, which can take 30 MiB.
var decoding sync.Mutex

// logoPattern excludes SVG, which can contain scripts and links.
var logoPattern = regexp.MustCompile(`^data:image/(png|jpeg);base64,([A-Za-z0-9+/=]+)$`)

// ValidateLogo is an [app.Validator] that refuses a letterhead's logo unless it is the data URL of an intact PNG or
// JPEG image of at most 1,024 by 1,024 pixels. The error has crm.CodeInvalid.
func ValidateLogo(_ *store.Reader, req *crm.Request, _ time.Time) error {
	size := 0
	for _, op := range req.Ops {
		if op.Entity != catalog.Letterhead {
			continue
		}
		if logo := op.Draft().Value(catalog.LetterheadLogo).Str(); logo != "" {
			if size += len(logo); size > 2*crm.MaxText {
				return logoTooLarge()
			}
			if _, err := DecodeLogo(logo); err != nil {
				return err
			}
		}
	}
	return nil
}

func logoTooLarge() error {
	return app.Invalid("logo", "the image is too large or too complex; upload it under Settings > Company")
}

// DecodeLogo returns the image in a data URL. It refuses the same images as [ValidateLogo].
func DecodeLogo(url string) (image.Image, error) {
	notImage := app.Invalid("logo", "not an intact PNG or JPEG image in a data URL; upload one under Settings > Company")
	parts := logoPattern.FindStringSubmatch(url)
	if parts == nil {
		return nil, notImage
	}
	content, err := base64.StdEncoding.DecodeString(parts[2])
	if err != nil {
		return nil, notImage
	}
	size, format, err := image.DecodeConfig(bytes.NewReader(content))
	if err != nil || format != parts[1] {
		return nil, notImage
	}
	if side := max(size.Width, size.Height); side > maxLogoSide {
		return nil, app.Invalid("logo", "a side of the image has %d pixels; scale it down to %d", side, maxLogoSide)
	}
	if len(url) > crm.MaxText || format == "jpeg" && bytes.Count(content, []byte(startOfScan)) > maxLogoScans {
		return nil, logoTooLarge()
	}
	decoding.Lock()
	defer decoding.Unlock()
	decoded, _, err := image.Decode(bytes.NewReader(content))
	if err != nil || decoded.Bounds().Empty() {
		return nil, notImage
	}
	return decoded, nil
}
