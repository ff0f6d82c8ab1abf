package fscrypt

import (
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// Codes of this package's errors.
const (
	CodeShut        crm.Code = "vault_shut"        // the key of the node's data is not here
	CodeUnsupported crm.Code = "vault_unsupported" // the file system cannot encrypt
	CodeKey         crm.Code = "vault_key"         // a recovery key that does not open the vault
)

// A Lock names a key: the root from which the masters derive it, and which turn it is. Written, it
// is as 3735928559-1.
type Lock struct {
	Root uint32 `json:"root"`
	Turn uint32 `json:"turn"` // from 1 on; a new one with each change
}

func (l Lock) String() string { return fmt.Sprintf("%d-%d", l.Root, l.Turn) }

// ParseLock reads what String wrote.
func ParseLock(text string) (Lock, error) {
	root, turn, _ := strings.Cut(strings.TrimSpace(text), "-")
	r, err := strconv.ParseUint(root, 10, 32)
	t, err2 := strconv.ParseUint(turn, 10, 32)
	if err != nil || err2 != nil || r == 0 || t == 0 {
		return Lock{}, &crm.Error{Code: crm.CodeInvalid, Op: "read lock", Item: text, Message: "want the two numbers that the branch shows, as 3735928559-1"}
	}
	return Lock{uint32(r), uint32(t)}, nil
}

// A Key opens one Lock of one vault.
type Key [16]byte

// check is what each group of digits is divisible by, so that one wrong digit, or two that are
// exchanged, show in their group. BitLocker writes its recovery passwords so, too.
const check = 11

// String writes the key as a recovery key: 8 groups of 6 digits.
func (k Key) String() string {
	var groups []string
	for b := k[:]; len(b) > 0; b = b[2:] {
		groups = append(groups, fmt.Sprintf("%06d", int(binary.BigEndian.Uint16(b))*check))
	}
	return strings.Join(groups, "-")
}

// ParseKey reads a recovery key, however its digits are parted. The error has CodeKey and says
// which group is wrong.
func ParseKey(text string) (k Key, err error) {
	wrong := func(format string, args ...any) error {
		return &crm.Error{Code: CodeKey, Op: "read recovery key", Message: fmt.Sprintf(format, args...)}
	}
	var digits []byte
	for _, c := range []byte(text) {
		switch {
		case '0' <= c && c <= '9':
			digits = append(digits, c)
		case !strings.ContainsRune(" -.\t\r\n", rune(c)):
			return k, wrong("it has digits only, 8 groups of 6")
		}
	}
	if len(digits) != 3*len(k) {
		return k, wrong("it has %d digits, not 48: 8 groups of 6", len(digits))
	}
	for i := 0; i < len(k); i += 2 {
		group := digits[3*i : 3*i+6]
		n, err := strconv.Atoi(string(group))
		if err != nil || n%check != 0 || n/check > 0xffff {
			return k, wrong("group %d of 8 is mistyped: have it read to you again", i/2+1)
		}
		binary.BigEndian.PutUint16(k[i:], uint16(n/check))
	}
	return k, nil
}
