package fscrypt

import (
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// Error codes.
const (
	CodeLocked      crm.Code = "disk_locked"            // the node's data directory is locked
	CodeUnsupported crm.Code = "encryption_unsupported" // the file system does not support encryption
	CodeInvalidKey  crm.Code = "recovery_key_invalid"   // the recovery key is invalid
)

// A KeyID identifies a key by the root that the masters derive it from and its generation. Its text form
// looks like 3735928559-1.
type KeyID struct {
	Root       uint32 `json:"root"`
	Generation uint32 `json:"generation"` // starts at 1 and changes with each rotation
}

func (id KeyID) String() string { return fmt.Sprintf("%d-%d", id.Root, id.Generation) }

// ParseKeyID parses the output of [KeyID.String].
func ParseKeyID(text string) (KeyID, error) {
	root, generation, _ := strings.Cut(strings.TrimSpace(text), "-")
	r, err := strconv.ParseUint(root, 10, 32)
	g, err2 := strconv.ParseUint(generation, 10, 32)
	if err != nil || err2 != nil || r == 0 || g == 0 {
		return KeyID{}, &crm.Error{Code: crm.CodeInvalid, Op: "parse key ID", Item: text, Message: "enter the two numbers that the replica displays, such as 3735928559-1"}
	}
	return KeyID{uint32(r), uint32(g)}, nil
}

// A Key unlocks one encrypted directory by unwrapping its directory key. A [KeyID] identifies it, and its
// text form is the recovery key.
type Key [16]byte

// Every group of digits is a multiple of checkDivisor, so that a wrong or transposed digit is detected
// within its group. BitLocker recovery passwords use the same scheme.
const checkDivisor = 11

// String formats the key as a recovery key: 8 groups of 6 digits.
func (k Key) String() string {
	var groups []string
	for b := k[:]; len(b) > 0; b = b[2:] {
		groups = append(groups, fmt.Sprintf("%06d", int(binary.BigEndian.Uint16(b))*checkDivisor))
	}
	return strings.Join(groups, "-")
}

// ParseKey parses a recovery key, ignoring separators. Errors have code CodeInvalidKey and identify the
// mistyped group.
func ParseKey(text string) (k Key, err error) {
	invalid := func(format string, args ...any) error {
		return &crm.Error{Code: CodeInvalidKey, Op: "read recovery key", Message: fmt.Sprintf(format, args...)}
	}
	var digits []byte
	for _, c := range []byte(text) {
		switch {
		case '0' <= c && c <= '9':
			digits = append(digits, c)
		case !strings.ContainsRune(" -.\t\r\n", rune(c)):
			return k, invalid("the key must contain only digits, in 8 groups of 6")
		}
	}
	if len(digits) != 3*len(k) {
		return k, invalid("the key has %d digits, not 48: enter 8 groups of 6", len(digits))
	}
	for i := 0; i < len(k); i += 2 {
		group := digits[3*i : 3*i+6]
		n, err := strconv.Atoi(string(group))
		if err != nil || n%checkDivisor != 0 || n/checkDivisor > 0xffff {
			return k, invalid("group %d of 8 is mistyped: check it and try again", i/2+1)
		}
		binary.BigEndian.PutUint16(k[i:], uint16(n/checkDivisor))
	}
	return k, nil
}
