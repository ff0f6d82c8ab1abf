package fscrypt

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/digits"
)

// Error codes.
const (
	CodeLocked      crm.Code = "disk_locked"            // the node's data directory is locked
	CodeUnsupported crm.Code = "encryption_unsupported" // the file system does not support encryption
	CodeInvalidKey  crm.Code = "unlock_key_invalid"     // the unlock key is invalid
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
		const message = "enter the two numbers that the replica displays, such as 3735928559-1"
		return KeyID{}, &crm.Error{Code: crm.CodeInvalid, Op: "parse key ID", Item: text, Message: message}
	}
	return KeyID{uint32(r), uint32(g)}, nil
}

// A Key unlocks one encrypted directory by unwrapping its directory key. A [KeyID] identifies it, and its
// text form is the unlock key.
type Key [16]byte

// String formats the key as an unlock key: 8 groups of 6 digits.
func (k Key) String() string { return digits.Format(k[:]) }

// ParseKey parses an unlock key, ignoring separators. Errors have code CodeInvalidKey and identify the
// mistyped group.
func ParseKey(text string) (k Key, err error) {
	if err := digits.Parse(k[:], text); err != nil {
		return k, &crm.Error{Code: CodeInvalidKey, Op: "read unlock key", Message: err.Error()}
	}
	return k, nil
}
