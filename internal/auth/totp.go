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
	totpStep   = 30 // seconds
	totpSecret = 20 // bytes
)

var totpBase32 = base32.StdEncoding.WithPadding(base32.NoPadding)

// A TOTP is the secret that a person's telephone and the cluster share (RFC 6238, with the SHA-1,
// six digits and 30 seconds that every telephone knows), in base32.
type TOTP string

// NewTOTP returns a new secret.
func NewTOTP() TOTP {
	b := make([]byte, totpSecret)
	rand.Read(b) // never fails
	return TOTP(totpBase32.EncodeToString(b))
}

// URL returns what a telephone reads from a picture of it.
func (t TOTP) URL(email string) string {
	return "otpauth://totp/" + url.PathEscape("Tradepost:"+email) + "?" + url.Values{"secret": {string(t)}, "issuer": {"Tradepost"}}.Encode()
}

// Check returns the number of the half minute that the code is of, 0 if it is not of this one, nor
// of the one before or after. The caller sees to it that nobody uses a number twice.
func (t TOTP) Check(code string, now time.Time) (step int64) {
	code = strings.ReplaceAll(code, " ", "")
	for n := range int64(3) {
		at := now.Unix()/totpStep + n - 1
		if shown := t.Code(time.Unix(at*totpStep, 0)); shown != "" && subtle.ConstantTimeCompare([]byte(code), []byte(shown)) == 1 {
			step = at
		}
	}
	return step
}

// Code returns what an authenticator app shows at a time, "" if the secret is damaged.
func (t TOTP) Code(at time.Time) string {
	code, err := totp.GenerateCode(string(t), at)
	if err != nil || t == "" {
		return ""
	}
	return code
}
