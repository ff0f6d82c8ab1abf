package store

import (
	"slices"
	"strings"
)

const (
	phoneSuffixMarker = "\x01" // prefix of a phone suffix row; no word starts with it
	phoneSuffixDigits = 9      // number of trailing digits that identify a phone number; the leading digits vary with how it is written
	minPhoneDigits    = 5      // minimum digits for a text to be treated as a phone suffix
)

// phoneSuffix returns the index key for the last digits of a phone number, in reverse order, or "" if text
// cannot be a phone number.
func phoneSuffix(text string) string {
	var digits []byte
	for _, c := range text {
		switch {
		case c >= '0' && c <= '9':
			digits = append(digits, byte(c))
		case !strings.ContainsRune(" \u00a0+()-./", c):
			return ""
		}
	}
	if len(digits) < minPhoneDigits {
		return ""
	}
	slices.Reverse(digits)
	return phoneSuffixMarker + string(digits[:min(len(digits), phoneSuffixDigits)])
}
