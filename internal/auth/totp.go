package auth

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha1"
	"crypto/subtle"
	"encoding/base32"
	"encoding/binary"
	"fmt"
	"net/url"
	"strings"
	"time"
)

const (
	totpStep   = 30 // seconds
	totpDigits = 6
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

// Code returns what the telephone shows at a time, "" if the secret is damaged.
func (t TOTP) Code(at time.Time) string {
	secret, err := totpBase32.DecodeString(string(t))
	if err != nil || len(secret) == 0 {
		return ""
	}
	return hotp(secret, uint64(at.Unix()/totpStep), totpDigits)
}

// hotp is the one-time password of RFC 4226.
func hotp(secret []byte, counter uint64, digits int) string {
	mac := hmac.New(sha1.New, secret)
	binary.Write(mac, binary.BigEndian, counter)
	sum := mac.Sum(nil)
	at := sum[len(sum)-1] & 15
	n := binary.BigEndian.Uint32(sum[at:]) & 0x7fffffff
	text := fmt.Sprintf("%010d", n)
	return text[len(text)-digits:]
}
