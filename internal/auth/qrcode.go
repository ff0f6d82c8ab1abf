package auth

import (
	"bytes"
	"image"
	"image/draw"
	"image/png"

	"github.com/boombuler/barcode"
	"github.com/boombuler/barcode/qr"
)

const (
	qrModule = 8            // pixels
	qrMargin = 4 * qrModule // the quiet zone of ISO/IEC 18004; without it, a code on a dark page does not scan
)

// QRCode returns URL as a QR code in PNG format. It fails if the email address is too long for a QR code.
func (t TOTP) QRCode(email string) ([]byte, error) {
	code, err := qr.Encode(t.URL(email), qr.M, qr.Auto)
	if err != nil {
		return nil, err
	}
	side := code.Bounds().Dx() * qrModule
	if code, err = barcode.Scale(code, side, side); err != nil {
		return nil, err
	}
	canvas := image.NewGray(code.Bounds().Inset(-qrMargin))
	draw.Draw(canvas, canvas.Bounds(), image.White, image.Point{}, draw.Src)
	draw.Draw(canvas, code.Bounds(), code, image.Point{}, draw.Src)
	var out bytes.Buffer
	err = png.Encode(&out, canvas)
	return out.Bytes(), err
}
