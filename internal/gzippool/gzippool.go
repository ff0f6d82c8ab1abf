// Package gzippool reuses gzip compressors. A new one allocates about 800 kB, which takes much longer than compressing
// a small message.
package gzippool

import (
	"compress/gzip"
	"encoding/json"
	"io"
	"sync"
)

var writers = sync.Pool{New: func() any { return gzip.NewWriter(nil) }}

// WriteJSON writes one gzip stream with a line of JSON for each value.
func WriteJSON(w io.Writer, values ...any) error {
	z := writers.Get().(*gzip.Writer)
	defer writers.Put(z)
	z.Reset(w)
	lines := json.NewEncoder(z)
	for _, v := range values {
		if err := lines.Encode(v); err != nil {
			return err
		}
	}
	return z.Close()
}
