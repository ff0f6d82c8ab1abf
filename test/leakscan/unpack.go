package leakscan

import (
	"bytes"
	"compress/flate"
	"compress/gzip"
	"io"
	"iter"

	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
)

// maxUnpackedBytes is the maximum number of bytes to decompress from one stream.
const maxUnpackedBytes = 256 << 20

// compressionFormats lists the magic bytes and the decoder of each supported format.
var compressionFormats = []struct {
	magic string
	open  func(b []byte) (io.Reader, error)
}{
	{"\x28\xb5\x2f\xfd", func(b []byte) (io.Reader, error) {
		return zstd.NewReader(bytes.NewReader(b), zstd.WithDecoderConcurrency(1))
	}},
	{"\x1f\x8b\x08", func(b []byte) (io.Reader, error) { return gzip.NewReader(bytes.NewReader(b)) }},
	{"\xff\x06\x00\x00sNaPpY", func(b []byte) (io.Reader, error) { return snappy.NewReader(bytes.NewReader(b)), nil }},
	{"PK\x03\x04", openZipEntry},
}

// openZipEntry reads a ZIP entry starting at its local header. The header is 30 bytes long, and ends with
// the lengths of the file name and the extra field that follow it.
func openZipEntry(b []byte) (io.Reader, error) {
	const header = 30
	if len(b) < header {
		return nil, io.ErrUnexpectedEOF
	}
	start := header + int(b[26]) + int(b[27])<<8 + int(b[28]) + int(b[29])<<8
	return flate.NewReader(bytes.NewReader(b[min(start, len(b)):])), nil
}

// unpack yields the decompressed contents of every compressed stream in b, as far as each can be decoded.
func unpack(b []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for _, format := range compressionFormats {
			for offset := 0; ; offset++ {
				next := bytes.Index(b[offset:], []byte(format.magic))
				if next < 0 {
					break
				}
				offset += next
				r, err := format.open(b[offset:])
				if err != nil {
					continue // the magic bytes matched by chance
				}
				out, _ := io.ReadAll(io.LimitReader(r, maxUnpackedBytes)) // keep the data decoded before an error
				if len(out) > 0 && !yield(out) {
					return
				}
			}
		}
	}
}
