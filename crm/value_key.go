package crm

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"unicode/utf8"
)

// maxKeyText is the maximum length in bytes of the folded text in an index key. Texts that share a prefix
// of that length are ordered by record id.
const maxKeyText = 96

// AppendKey appends the order-preserving index key of v. For two values of one kind, bytes.Compare of
// their keys agrees with [Compare], except that text is compared only by the first 96 bytes of its folded
// form.
//
// No key is a prefix of another, so the keys of several fields can be concatenated. A Choices value has
// one key per element, and AppendKey appends only the first.
func AppendKey(dst []byte, v Value) []byte {
	if v.IsNull() {
		return append(dst, 0)
	}
	dst = append(dst, byte(v.kind))
	switch v.kind {
	case Integer, Instant, Date:
		return appendOrderedInt(dst, v.num)
	case Bool:
		return append(dst, byte(v.num))
	case Decimal:
		return appendDecimalKey(dst, v)
	case Link:
		return append(dst, v.str...)
	case Encrypted, File: // never indexed
		return dst
	case Choices:
		return appendTextKey(dst, v.set[0])
	case Phone:
		return appendTextKey(dst, phoneKey(v.str))
	}
	return appendTextKey(dst, v.str)
}

// KeyLen returns the length of the key from [AppendKey] at the start of b, which must not be empty. The result is
// from 1 to len(b), even if the key is malformed.
func KeyLen(b []byte) int {
	if b[0] == 0 {
		return 1
	}
	n := len(b)
	switch Kind(b[0]) {
	case Integer, Instant, Date:
		n = 8
	case Bool:
		n = 1
	case Decimal:
		if n = 1 + 16; len(b) > 1 && b[1] != 0 {
			n += 3 // the currency code
		}
	case Link:
		n = len(RecordID{})
	case Encrypted, File:
		n = 0
	default:
		if end := bytes.IndexByte(b, 0); end >= 0 {
			n = end
		}
	}
	return min(1+n, len(b))
}

func appendOrderedInt(dst []byte, n int64) []byte {
	return binary.BigEndian.AppendUint64(dst, uint64(n)^1<<63)
}

// appendDecimalKey appends the currency and then the amount as a 128-bit integer with 9 decimal places, so
// that 1.5 and 1.50 have the same key. The currency comes first because amounts in different currencies
// cannot be compared.
func appendDecimalKey(dst []byte, v Value) []byte {
	if v.str == "" {
		dst = append(dst, 0)
	} else {
		dst = append(append(dst, 1), v.str...)
	}
	hi, lo := bits.Mul64(absU64(v.num), uint64(pow10[MaxScale-v.scale]))
	if v.num < 0 {
		lo, hi = -lo, ^hi
		if lo == 0 {
			hi++
		}
	}
	dst = binary.BigEndian.AppendUint64(dst, hi^1<<63)
	return binary.BigEndian.AppendUint64(dst, lo)
}

func absU64(n int64) uint64 {
	if n < 0 {
		return -uint64(n)
	}
	return uint64(n)
}

// appendTextKey appends the folded text and a 0 terminator; folding never yields a 0 byte.
func appendTextKey(dst []byte, s string) []byte {
	if len(s) > maxKeyText || !isPlainASCII(s) {
		return append(append(dst, Truncate(FoldText(s), maxKeyText)...), 0)
	}
	dst = append(dst, s...)
	text := dst[len(dst)-len(s):]
	for i, c := range text {
		if 'A' <= c && c <= 'Z' {
			text[i] = c + 'a' - 'A'
		}
	}
	return append(dst, 0)
}

// AppendTextPrefix appends the key prefix shared by all values of kind k whose folded text begins with the
// folded form of s.
func AppendTextPrefix(dst []byte, k Kind, s string) []byte {
	return append(append(dst, byte(k)), Truncate(FoldText(s), maxKeyText)...)
}

// HasExactKey reports whether every value of f that has the index key of v is equal to v. It may return
// false although that is so.
func (f *Field) HasExactKey(v Value) bool {
	switch v.kind {
	case Integer, Instant, Date, Bool, Link:
		return true
	case Text, Choice:
		return !f.IsIdentifier() && len(FoldText(v.str)) <= maxKeyText-utf8.UTFMax // shorter than any truncated text
	}
	return false
}
