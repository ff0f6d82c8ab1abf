// Package digits formats binary values as groups of digits that can be read over the phone.
//
// Each group of 6 digits holds 16 bits, multiplied by 11, so that a wrong digit or a transposition of
// adjacent digits is detected within its group. BitLocker recovery passwords use the same scheme.
package digits

import (
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"
)

const (
	groupLen     = 6
	checkDivisor = 11
)

// Format returns one group for every two bytes of b, separated by hyphens. len(b) must be even.
func Format(b []byte) string {
	var groups []string
	for ; len(b) > 0; b = b[2:] {
		groups = append(groups, fmt.Sprintf("%06d", int(binary.BigEndian.Uint16(b))*checkDivisor))
	}
	return strings.Join(groups, "-")
}

// Groups returns the number of groups in text, rounded to the nearest if digits are missing or doubled.
func Groups(text string) int {
	n := groupLen / 2
	for _, c := range text {
		if '0' <= c && c <= '9' {
			n++
		}
	}
	return n / groupLen
}

// Parse fills dst from the output of [Format], ignoring separators. The error is a message for the user
// that identifies the mistyped group.
func Parse(dst []byte, text string) error {
	groups := len(dst) / 2
	var digits []byte
	for _, c := range []byte(text) {
		switch {
		case '0' <= c && c <= '9':
			digits = append(digits, c)
		case !strings.ContainsRune(" -.\t\r\n", rune(c)):
			return fmt.Errorf("enter only digits, in %d groups of %d", groups, groupLen)
		}
	}
	if len(digits) != groups*groupLen {
		return fmt.Errorf("got %d digits, not %d: enter %d groups of %d", len(digits), groups*groupLen, groups, groupLen)
	}
	for i := range groups {
		n, err := strconv.Atoi(string(digits[i*groupLen:][:groupLen]))
		if err != nil || n%checkDivisor != 0 || n/checkDivisor > 0xffff {
			return fmt.Errorf("group %d of %d is mistyped: check it and try again", i+1, groups)
		}
		binary.BigEndian.PutUint16(dst[2*i:], uint16(n/checkDivisor))
	}
	return nil
}
