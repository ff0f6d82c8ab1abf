package auth

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"strings"
)

const (
	bearerPrefix = "tp_" // lets secret scanners find leaked tokens
	bearerBytes  = 32
)

var bearerBase64 = base64.RawURLEncoding.Strict()

// NewBearer returns a new token for the HTTP API: "tp_" and 43 base64url
// characters for 256 bits from rand.
func NewBearer(rand io.Reader) (string, error) {
	var secret [bearerBytes]byte
	if _, err := io.ReadFull(rand, secret[:]); err != nil {
		return "", fmt.Errorf("new bearer token: %w", err)
	}
	return bearerPrefix + bearerBase64.EncodeToString(secret[:]), nil
}

// HashBearer returns SHA-256("tradepost bearer v1" ‖ token), the only form in which a token is stored.
// Tokens are 256 random bits, so a fast unsalted hash is safe.
func HashBearer(token string) [sha256.Size]byte {
	return sha256.Sum256([]byte("tradepost bearer v1" + token))
}

// HashAuthorization returns [HashBearer] of the token in an Authorization header value. It returns the
// same errors as [Tokens.Check] for a missing or malformed header.
func HashAuthorization(header string) ([sha256.Size]byte, error) {
	token, err := parseAuthorization(header)
	if err != nil {
		return [sha256.Size]byte{}, err
	}
	return HashBearer(token), nil
}

// parseAuthorization returns the token in an Authorization header value. The scheme is case-insensitive
// (RFC 9110, 11.1), and the token must be in NewBearer's format.
func parseAuthorization(header string) (token string, err error) {
	if header == "" {
		return "", newError(CodeTokenMissing, "this request needs a token: send the header Authorization: Bearer tp_…")
	}
	scheme, token, _ := strings.Cut(header, " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return "", newError(CodeTokenNotBearer, "the Authorization header does not use the Bearer scheme: send Authorization: Bearer tp_…")
	}
	token = strings.TrimLeft(token, " ")
	if !validBearer(token) {
		return "", newError(CodeTokenMalformed, "malformed bearer token: send only the complete token, which is %s followed by 43 characters", bearerPrefix)
	}
	return token, nil
}

func validBearer(token string) bool {
	secret, ok := strings.CutPrefix(token, bearerPrefix)
	if !ok || len(secret) != bearerBase64.EncodedLen(bearerBytes) {
		return false
	}
	data, err := bearerBase64.DecodeString(secret)
	return err == nil && len(data) == bearerBytes // the decoder skips newlines, which shortens the result
}

// MetricsBearer derives the token that reads a host's metrics from its admin token, which it does not reveal.
func MetricsBearer(adminToken string) string {
	sum := sha256.Sum256([]byte("tradepost metrics v1" + adminToken))
	return bearerPrefix + bearerBase64.EncodeToString(sum[:])
}
