package store

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

const checksumSize = 4

var errChecksum = errors.New("checksum does not match")

// addChecksum returns a CRC followed by body. The CRC covers the key as well as the body, so a value
// stored under the wrong key is detected too.
func addChecksum(key, body []byte) []byte {
	out := make([]byte, checksumSize, checksumSize+len(body))
	return fillChecksum(key, append(out, body...))
}

// fillChecksum writes the CRC into the first checksumSize bytes of v, which must be reserved for it.
func fillChecksum(key, v []byte) []byte {
	binary.BigEndian.PutUint32(v, checksumOf(key, v[checksumSize:]))
	return v
}

// verifyChecksum checks the CRC of v and returns its body, which aliases v.
func verifyChecksum(key, v []byte) ([]byte, error) {
	if len(v) < checksumSize || binary.BigEndian.Uint32(v) != checksumOf(key, v[checksumSize:]) {
		return nil, errChecksum
	}
	return v[checksumSize:], nil
}

func checksumOf(key, body []byte) uint32 {
	return crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, body)
}
