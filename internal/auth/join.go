package auth

import (
	"bytes"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net"
	"strconv"
	"strings"
	"time"
)

// A JoinToken is a single-use token that lets one node join. The cluster stores its ID and Hash along with
// its site and expiry, and deletes them when it is used.
type JoinToken struct {
	ID     string // 8 lower-case hexadecimal digits; not secret
	Secret [16]byte
}

// NewJoinToken returns a token of 20 bytes from rand.
func NewJoinToken(rand io.Reader) (JoinToken, error) {
	var id [4]byte
	var t JoinToken
	if _, err := io.ReadFull(rand, id[:]); err != nil {
		return JoinToken{}, fmt.Errorf("new join token: %w", err)
	}
	if _, err := io.ReadFull(rand, t.Secret[:]); err != nil {
		return JoinToken{}, fmt.Errorf("new join token: %w", err)
	}
	t.ID = hex.EncodeToString(id[:])
	return t, nil
}

// Hash returns SHA-256("tradepost join v1" ‖ ID ‖ Secret), which is what the cluster stores. The secret
// has 128 random bits, so a fast hash is safe.
func (t JoinToken) Hash() [sha256.Size]byte {
	return sha256.Sum256(append([]byte("tradepost join v1"+t.ID), t.Secret[:]...))
}

// Matches reports, in constant time, whether hash is the hash of t.
func (t JoinToken) Matches(hash [sha256.Size]byte) bool {
	tokenHash := t.Hash()
	return subtle.ConstantTimeCompare(tokenHash[:], hash[:]) == 1
}

// String returns t without its secret.
func (t JoinToken) String() string { return "join token " + t.ID }

// LogValue keeps the secret out of structured logs.
func (t JoinToken) LogValue() slog.Value { return slog.StringValue(t.String()) }

// A JoinGrant is what a join token permits.
type JoinGrant struct {
	Site string
	Role Role
	URL  string // canonical; if empty, the node declares its own
	TTL  time.Duration
}

// The parts of a join command around its token.
const (
	joinCommandPrefix = "sudo tradepost join "
	joinCommandSuffix = " --start"
)

// JoinCommand returns the shell command that joins with an encoded [JoinString] and starts the node.
func JoinCommand(joinString string) string { return joinCommandPrefix + joinString + joinCommandSuffix }

// TrimJoinCommand returns the token in a text that contains the result of [JoinCommand], such as the saved output of
// "tradepost node add". A bare token is returned as it is.
func TrimJoinCommand(text string) string {
	text = strings.Join(strings.Fields(text), " ")
	if _, rest, ok := strings.Cut(text, joinCommandPrefix); ok {
		text = rest
	}
	token, _, _ := strings.Cut(text, joinCommandSuffix)
	return token
}

// A JoinString is what an operator copies to a new node. It is secret until used.
//
// Its encoding is a single word of letters, digits, '-', '_' and one '.':
//
//	"tpj" version "." base64url( payload ‖ checksum )
//
//	payload of version 1
//	  4  token id          32  CA pin
//	 16  token secret       1  number of endpoints, 1 to 16
//	 then for each endpoint: 1 length, 1 to 255; that many bytes of host:port
//	 then for each setting that is not empty, in the order of the fields from Role:
//	  1 index, 1 length, 1 to 255; that many bytes
//	 then for each endpoint that has a URL, in order:
//	  1 128 + the endpoint's index, 1 length, 1 to 255; that many bytes
//
//	checksum: the first 4 bytes of SHA-256("tpj" version "." ‖ payload)
//
// All versions share the outer format, so a newer string can be distinguished from a corrupt one.
type JoinString struct {
	Endpoints []string // host:port of masters, in the order to try; 1 to 16, each at most 255 bytes of printable ASCII
	Token     JoinToken
	CAPin     [sha256.Size]byte // see Pin

	// MasterURLs has the HTTPS URLs of the endpoints that have one, each at most 255 bytes. Other keys are not encoded.
	MasterURLs map[string]string

	// Settings of the new node, each at most 255 bytes. The masters enforce Role and URL from their own record.
	Role          Role
	URL           string
	ACMEDirectory string
}

// settings returns the fields by their index in the encoding.
func (j *JoinString) settings() []*string {
	return []*string{(*string)(&j.Role), &j.URL, &j.ACMEDirectory}
}

const (
	joinScheme       = "tpj"
	joinVersion      = 1
	joinChecksumSize = 4  // bytes
	joinFixedSize    = 53 // bytes of payload before the endpoints
	maxEndpoints     = 16
	maxEndpointLen   = 255
	firstURLIndex    = 128
	maxJoinLength    = 16 << 10 // characters, including white space
)

var joinBase64 = base64.RawURLEncoding.Strict()

// Encode returns the text form of j. It returns an [*Error] with [CodeJoinStringInvalid] if a field is
// invalid.
func (j JoinString) Encode() (string, error) {
	if err := j.validate(); err != nil {
		return "", err
	}
	id, err := hex.DecodeString(j.Token.ID)
	if err != nil {
		return "", err
	}
	payload := append(id, j.Token.Secret[:]...)
	payload = append(payload, j.CAPin[:]...)
	payload = append(payload, byte(len(j.Endpoints)))
	for _, endpoint := range j.Endpoints {
		payload = append(payload, byte(len(endpoint)))
		payload = append(payload, endpoint...)
	}
	for i, value := range j.settings() {
		if payload, err = appendOptional(payload, i, *value); err != nil {
			return "", err
		}
	}
	for i, endpoint := range j.Endpoints {
		if payload, err = appendOptional(payload, firstURLIndex+i, j.MasterURLs[endpoint]); err != nil {
			return "", err
		}
	}
	prefix := joinScheme + strconv.Itoa(joinVersion) + "."
	return prefix + joinBase64.EncodeToString(append(payload, joinChecksum(prefix, payload)...)), nil
}

// ParseJoinString parses the output of Encode. It ignores white space, which email clients may insert. Its
// [*Error] has code [CodeJoinStringUnrecognized], [CodeJoinStringChecksum], [CodeJoinStringNewer] or
// [CodeJoinStringInvalid].
func ParseJoinString(text string) (JoinString, error) {
	if len(text) > maxJoinLength {
		return JoinString{}, newError(CodeJoinStringUnrecognized,
			"this is not a join token (too long): paste only the text that starts with %s%d.", joinScheme, joinVersion)
	}
	version, payload, err := unwrapJoin(strings.Join(strings.Fields(text), ""))
	if err != nil {
		return JoinString{}, err
	}
	if version != joinVersion {
		return JoinString{}, newError(CodeJoinStringNewer,
			"this join token has version %d, and this release reads version %d: install the release that the masters run",
			version, joinVersion)
	}
	j, ok := parseJoinPayload(payload)
	if !ok {
		return JoinString{}, newError(CodeJoinStringInvalid, "the join token has a valid checksum but a malformed payload: get a new one from a master")
	}
	return j, j.validate()
}

// unwrapJoin decodes the outer format that all versions share.
func unwrapJoin(text string) (version uint64, payload []byte, err error) {
	head, body, hasDot := strings.Cut(text, ".")
	digits, hasScheme := strings.CutPrefix(head, joinScheme)
	version, err = strconv.ParseUint(digits, 10, 16)
	if !hasDot || !hasScheme || err != nil || digits != strconv.FormatUint(version, 10) {
		return 0, nil, newError(CodeJoinStringUnrecognized, "this is not a join token: paste the whole text that starts with %s%d.", joinScheme, joinVersion)
	}
	data, err := joinBase64.DecodeString(body)
	if err == nil && len(data) >= joinChecksumSize {
		payload, sum := data[:len(data)-joinChecksumSize], data[len(data)-joinChecksumSize:]
		if bytes.Equal(sum, joinChecksum(head+".", payload)) {
			return version, payload, nil
		}
	}
	return 0, nil, newError(CodeJoinStringChecksum,
		"invalid join token (checksum mismatch): it is cut off or mistyped; copy and paste all of it")
}

func joinChecksum(prefix string, payload []byte) []byte {
	sum := sha256.Sum256(append([]byte(prefix), payload...))
	return sum[:joinChecksumSize]
}

func parseJoinPayload(p []byte) (j JoinString, ok bool) {
	if len(p) < joinFixedSize {
		return JoinString{}, false
	}
	j.Token.ID = hex.EncodeToString(p[:4])
	copy(j.Token.Secret[:], p[4:20])
	copy(j.CAPin[:], p[20:52])
	count, rest := int(p[52]), p[joinFixedSize:]
	for range count {
		if len(rest) == 0 || len(rest) < 1+int(rest[0]) {
			return JoinString{}, false
		}
		n := 1 + int(rest[0])
		j.Endpoints = append(j.Endpoints, string(rest[1:n]))
		rest = rest[n:]
	}
	for i, value := range j.settings() {
		*value, rest = cutOptional(rest, i)
	}
	urls := map[string]string{}
	for i, endpoint := range j.Endpoints {
		if url, after := cutOptional(rest, firstURLIndex+i); url != "" {
			urls[endpoint], j.MasterURLs, rest = url, urls, after
		}
	}
	return j, len(rest) == 0
}

// appendOptional appends a value with its index and length, unless it is empty.
func appendOptional(payload []byte, index int, value string) ([]byte, error) {
	if len(value) > math.MaxUint8 {
		return nil, newError(CodeJoinStringInvalid, "%.40q is too long for a join token: use at most 255 bytes", value)
	}
	if value == "" {
		return payload, nil
	}
	return append(append(payload, byte(index), byte(len(value))), value...), nil
}

// cutOptional reverses appendOptional, if p starts with the index.
func cutOptional(p []byte, index int) (value string, rest []byte) {
	if len(p) <= 2 || int(p[0]) != index || p[1] == 0 || len(p) < 2+int(p[1]) {
		return "", p
	}
	n := 2 + int(p[1])
	return string(p[2:n]), p[n:]
}

func (j JoinString) validate() error {
	if id, err := hex.DecodeString(j.Token.ID); err != nil || len(id) != 4 || hex.EncodeToString(id) != j.Token.ID {
		return newError(CodeJoinStringInvalid, "token ID %.20q is not 8 lower-case hexadecimal digits: get a new join token", j.Token.ID)
	}
	if n := len(j.Endpoints); n < 1 || n > maxEndpoints {
		return newError(CodeJoinStringInvalid, "a join token needs 1 to %d endpoints, got %d: change the list of masters", maxEndpoints, n)
	}
	for _, endpoint := range j.Endpoints {
		if !validEndpoint(endpoint) {
			return newError(CodeJoinStringInvalid, "endpoint %.300q is not host:port: use an address such as master.example.com:7400", endpoint)
		}
	}
	return nil
}

func validEndpoint(s string) bool {
	for i := range len(s) {
		if s[i] <= ' ' || s[i] >= 0x7f {
			return false
		}
	}
	host, port, err := net.SplitHostPort(s)
	if err != nil || host == "" || len(s) > maxEndpointLen {
		return false
	}
	n, err := strconv.ParseUint(port, 10, 16)
	return err == nil && n != 0
}
