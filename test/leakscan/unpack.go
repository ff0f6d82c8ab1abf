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

// most is how much is read of one compressed stream, in bytes.
const most = 256 << 20

// packings are how compressed streams begin, and what reads them.
var packings = []struct {
	begin string
	open  func(b []byte) (io.Reader, error)
}{
	{"\x28\xb5\x2f\xfd", func(b []byte) (io.Reader, error) {
		return zstd.NewReader(bytes.NewReader(b), zstd.WithDecoderConcurrency(1))
	}},
	{"\x1f\x8b\x08", func(b []byte) (io.Reader, error) { return gzip.NewReader(bytes.NewReader(b)) }},
	{"\xff\x06\x00\x00sNaPpY", func(b []byte) (io.Reader, error) { return snappy.NewReader(bytes.NewReader(b)), nil }},
	{"PK\x03\x04", openZipped},
}

// openZipped reads a file of a ZIP archive from its local header: 30 bytes, with the lengths of
// the name and of more that follows at the end.
func openZipped(b []byte) (io.Reader, error) {
	const header = 30
	if len(b) < header {
		return nil, io.ErrUnexpectedEOF
	}
	start := header + int(b[26]) + int(b[27])<<8 + int(b[28]) + int(b[29])<<8
	return flate.NewReader(bytes.NewReader(b[min(start, len(b)):])), nil
}

// unpack yields what is compressed somewhere in b, as far as it can be read.
func unpack(b []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for _, p := range packings {
			for at := 0; ; at++ {
				next := bytes.Index(b[at:], []byte(p.begin))
				if next < 0 {
					break
				}
				at += next
				r, err := p.open(b[at:])
				if err != nil {
					continue // these bytes stand there by chance
				}
				out, _ := io.ReadAll(io.LimitReader(r, most)) // what comes before an error was there
				if len(out) > 0 && !yield(out) {
					return
				}
			}
		}
	}
}
