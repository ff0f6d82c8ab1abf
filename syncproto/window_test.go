package syncproto

import (
	"bytes"
	"testing"

	"github.com/klauspost/compress/zstd"
)

// A Conn writes with a small compression window to save the reader's memory, and still reads streams with
// a larger one.
func TestConn_WritesWithSmallWindow(t *testing.T) {
	_, batch := newEditGenerator().group(16)
	var h zstd.Header
	if err := h.Decode(wireBytes(t, batch)[len(preamble(MaxVersion)):]); err != nil {
		t.Fatal(err)
	}
	if h.WindowSize > sendWindow {
		t.Errorf("a window of %d bytes, want at most %d", h.WindowSize, sendWindow)
	}
	payload := bytes.Repeat([]byte{3, 17, 1, 1}, 100)
	c := NewConn(readOnlyTransport{bytes.NewReader(compressed(t, payload, zstd.WithWindowSize(MaxCompressionWindow)))})
	for range 100 {
		if _, err := c.Receive(); err != nil {
			t.Fatal(err)
		}
	}
}
