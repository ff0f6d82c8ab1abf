package auth

import (
	"crypto/rand"
	"crypto/subtle"
	"encoding/base32"
	"net/url"
	"strings"
	"time"

	"github.com/pquerna/otp/totp"
)

const (
	totpStep       = 30 // seconds
	totpSecretSize = 20 // bytes
)

var totpBase32 = base32.StdEncoding.WithPadding(base32.NoPadding)

// A TOTP is the base32 secret shared by a user's authenticator app and the cluster (RFC 6238). It uses the
// parameters that every app supports: SHA-1, six digits and 30 seconds.
type TOTP string

// NewTOTP returns a new secret.
func NewTOTP() TOTP {
	b := make([]byte, totpSecretSize)
	rand.Read(b) // never fails
	return TOTP(totpBase32.EncodeToString(b))
}

// URL returns the otpauth URL that an authenticator app scans as a QR code.
func (t TOTP) URL(email string) string {
	return "otpauth://totp/" + url.PathEscape("Tradepost:"+email) + "?" + url.Values{"secret": {string(t)}, "issuer": {"Tradepost"}}.Encode()
}

// Check returns the 30-second time step (previous, current or next) whose code matches, or 0 if none
// does. The caller must prevent reuse of a step.
func (t TOTP) Check(code string, now time.Time) (step int64) {
	code = strings.ReplaceAll(code, " ", "")
	for n := range int64(3) {
		at := now.Unix()/totpStep + n - 1
		if expected := t.Code(time.Unix(at*totpStep, 0)); expected != "" && subtle.ConstantTimeCompare([]byte(code), []byte(expected)) == 1 {
			step = at
		}
	}
	return step
}

// Code returns the code that an authenticator app shows at the given time, or "" if the secret is invalid.
func (t TOTP) Code(at time.Time) string {
	code, err := totp.GenerateCode(string(t), at)
	if err != nil || t == "" {
		return ""
	}
	return code
}
