// Package checksum protects stored values with a CRC-32C.
package checksum

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Size is the size of a checksum in bytes.
const Size = 4

// ErrMismatch is the error of [Verify].
var ErrMismatch = errors.New("checksum does not match")

// Add returns a CRC followed by body. The CRC covers the key as well as the body, so a value
// stored under the wrong key is detected too.
func Add(key, body []byte) []byte {
	out := make([]byte, Size, Size+len(body))
	return Fill(key, append(out, body...))
}

// Fill writes the CRC into the first Size bytes of v, which must be reserved for it.
func Fill(key, v []byte) []byte {
	binary.BigEndian.PutUint32(v, Of(key, v[Size:]))
	return v
}

// Verify checks the CRC of v and returns its body, which aliases v.
func Verify(key, v []byte) ([]byte, error) {
	if len(v) < Size || binary.BigEndian.Uint32(v) != Of(key, v[Size:]) {
		return nil, ErrMismatch
	}
	return v[Size:], nil
}

// Of returns the CRC of key followed by body. Either may be nil.
func Of(key, body []byte) uint32 {
	return crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, body)
}
