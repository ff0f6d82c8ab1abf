package syncproto

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"reflect"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/tradepost-crm/tradepost/crm"
)

// A readOnlyTransport reads from the given reader and discards writes.
type readOnlyTransport struct{ io.Reader }

func (readOnlyTransport) Write(p []byte) (int, error) { return len(p), nil }

// wireBytes returns the wire bytes of the frames, each sent separately.
func wireBytes(tb testing.TB, frames ...Frame) []byte {
	tb.Helper()
	var b bytes.Buffer
	c := NewConn(&b)
	for _, f := range frames {
		mustSend(tb, c, f)
	}
	return b.Bytes()
}

// compressed returns a preamble followed by the compressed payload.
func compressed(tb testing.TB, payload []byte, options ...zstd.EOption) []byte {
	tb.Helper()
	b := bytes.NewBuffer(preamble(MaxVersion))
	enc, err := zstd.NewWriter(b, append([]zstd.EOption{zstd.WithWindowSize(MaxCompressionWindow)}, options...)...)
	if err != nil {
		tb.Fatal(err)
	}
	if _, err := enc.Write(payload); err != nil {
		tb.Fatal(err)
	}
	if err := enc.Flush(); err != nil {
		tb.Fatal(err)
	}
	return b.Bytes()
}

func TestConn_CarriesEveryFrame(t *testing.T) {
	var transport bytes.Buffer
	c := NewConn(&transport)
	mustSend(t, c, samples()...)
	for i, f := range samples() {
		mustSend(t, c, f)
		if i%3 == 0 {
			mustSend(t, c)
		}
	}
	for range 2 {
		for _, want := range samples() {
			got, err := c.Receive()
			if err != nil || !reflect.DeepEqual(got, want) {
				t.Fatalf("got %v, %v, want %s", got, err, want.Kind())
			}
		}
	}
	if _, err := c.Receive(); err != io.EOF {
		t.Errorf("at the end: %v, want io.EOF", err)
	}
	if c.Version() != MaxVersion || c.BytesIn() != c.BytesOut() || c.BytesIn() == 0 {
		t.Errorf("version %d, %d bytes in, %d out", c.Version(), c.BytesIn(), c.BytesOut())
	}
}

// The preambles negotiate the newest version that both sides offer.
func TestConn_AgreesOnAVersion(t *testing.T) {
	const next = MaxVersion + 1
	for _, c := range []struct{ ours, theirs, want uint16 }{{next, MaxVersion, MaxVersion}, {MaxVersion, next, MaxVersion}, {next, next, next}} {
		var ours, theirs bytes.Buffer
		a, b := NewConn(&duplex{&theirs, &ours}), NewConn(&duplex{&ours, &theirs})
		a.SetMaxVersion(c.ours)
		b.SetMaxVersion(c.theirs)
		mustSend(t, a, &Hello{NextSeq: 1})
		mustSend(t, b, &Welcome{})
		for _, side := range []*Conn{a, b} {
			if _, err := side.Receive(); err != nil || side.Version() != c.want {
				t.Errorf("%+v: agreed on %d, %v", c, side.Version(), err)
			}
		}
	}
}

// A duplex reads from one buffer and writes into another.
type duplex struct{ in, out *bytes.Buffer }

func (d *duplex) Read(p []byte) (int, error)  { return d.in.Read(p) }
func (d *duplex) Write(p []byte) (int, error) { return d.out.Write(p) }

func TestConn_FlushesEachSend(t *testing.T) {
	var transport bytes.Buffer
	c := NewConn(&transport)
	for seq := range crm.Seq(300) {
		mustSend(t, c, &Pushed{Seq: seq})
		if f, err := c.Receive(); err != nil || f.(*Pushed).Seq != seq {
			t.Fatalf("got %v, %v", f, err)
		}
		if transport.Len() != 0 {
			t.Fatalf("got %d unread bytes in the transport, want 0", transport.Len())
		}
	}
}

func TestConn_BothSidesMaySendFirst(t *testing.T) {
	a, b := net.Pipe()
	left, right := NewConn(a), NewConn(b)
	var wg sync.WaitGroup
	for _, c := range []*Conn{left, right} {
		wg.Go(func() {
			if err := c.Send(&Pushed{Seq: 1}); err != nil {
				t.Error(err)
			}
		})
		wg.Go(func() {
			if f, err := c.Receive(); err != nil || f.Kind() != KindPushed {
				t.Errorf("got %v, %v", f, err)
			}
		})
	}
	wg.Wait()
	if err := errors.Join(left.Close(), right.Close()); err != nil {
		t.Error(err)
	}
}

func TestConn_ManySenders(t *testing.T) {
	a, b := net.Pipe()
	left, right := NewConn(a), NewConn(b)
	shared := &Forward{Mutations: [][]byte{bytes.Repeat([]byte{1}, 5000)}}
	const perSender = 200
	var wg sync.WaitGroup
	for id := range uint32(2) {
		wg.Go(func() {
			for n := range int64(perSender) {
				if err := left.Send(&Heartbeat{ID: id, T1: n}, shared); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	next := map[uint32]int64{}
	for range 2 * perSender {
		f, err := right.Receive()
		if err != nil {
			t.Fatal(err)
		}
		h := f.(*Heartbeat)
		if h.T1 != next[h.ID] {
			t.Fatalf("sender %d: got frame %d, want %d", h.ID, h.T1, next[h.ID])
		}
		next[h.ID]++
		if f, err := right.Receive(); err != nil || !reflect.DeepEqual(f, shared) {
			t.Fatalf("a group was interleaved with other frames: %v, %v", f, err)
		}
	}
	wg.Wait()
	left.Close()
	right.Close()
}

// The peer reads a few bytes at a time, with pauses.
func TestConn_SlowPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := net.Pipe()
		left, right := NewConn(a), NewConn(slowConn{b})
		push, _ := newEditGenerator().group(100)
		var wg sync.WaitGroup
		wg.Go(func() {
			if err := left.Send(push, &Pushed{Seq: 5}); err != nil {
				t.Error(err)
			}
		})
		for _, want := range []Frame{push, &Pushed{Seq: 5}} {
			if got, err := right.Receive(); err != nil || !reflect.DeepEqual(got, want) {
				t.Fatalf("got %v, %v, want %s", got, err, want.Kind())
			}
		}
		wg.Wait()
		left.Close()
		right.Close()
	})
}

// slowConn reads at most 7 bytes per second.
type slowConn struct{ net.Conn }

func (s slowConn) Read(p []byte) (int, error) {
	<-time.After(time.Second)
	return s.Conn.Read(p[:min(len(p), 7)])
}

func TestConn_ReportsDeadlineError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := net.Pipe()
		defer b.Close()
		c := NewConn(a)
		_ = a.SetDeadline(time.Now().Add(time.Second))
		if _, err := c.Receive(); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("receive: %v", err)
		}
		first := c.Send(&Pushed{})
		if !errors.Is(first, os.ErrDeadlineExceeded) || !strings.Contains(first.Error(), "send pushed") {
			t.Errorf("send: %v", first)
		}
		_ = a.SetDeadline(time.Time{})
		if err := c.Send(&Pushed{}); err != first {
			t.Errorf("Send after a failure: got %v, want the first error", err)
		}
		c.Close()
	})
}

func TestConn_CloseEndsBothDirections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := net.Pipe()
		defer b.Close()
		c := NewConn(a)
		var wg sync.WaitGroup
		wg.Go(func() {
			if f, err := c.Receive(); err == nil {
				t.Errorf("received %v", f)
			}
		})
		wg.Go(func() {
			if err := c.Send(&Pushed{}); err == nil {
				t.Error("Send without a reader succeeded, want an error")
			}
		})
		synctest.Wait()
		if err := errors.Join(c.Close(), c.Close()); err != nil {
			t.Error(err)
		}
		wg.Wait()
		if _, err := c.Receive(); err != net.ErrClosed {
			t.Errorf("receive after close: %v", err)
		}
		if err := c.Send(&Pushed{}); err != net.ErrClosed {
			t.Errorf("send after close: %v", err)
		}
	})
}

func TestConn_RefusedFrameLeavesItUsable(t *testing.T) {
	var transport bytes.Buffer
	c := NewConn(&transport)
	wantError(t, c.Send(&Pushed{}, &Ask{}), CodeFrame, "ask.what")
	if c.BytesOut() != 0 {
		t.Errorf("%d bytes were written", c.BytesOut())
	}
	mustSend(t, c, &Pushed{Seq: 9})
	if f, err := c.Receive(); err != nil || f.(*Pushed).Seq != 9 {
		t.Errorf("got %v, %v", f, err)
	}
}

func TestConn_RefusesForeignPeers(t *testing.T) {
	tests := []struct {
		name, want string
		code       crm.Code
		b          []byte
	}{
		{"HTTP", `the peer is not a Tradepost node: its stream starts with "GET / HT"`, CodeFrame, []byte("GET / HTTP/1.1\r\n")},
		{"short", `its stream starts with "SSH"`, CodeFrame, []byte("SSH")},
		{"newer", "the peer supports versions 6 to 7, this node 5 to 5: upgrade this node", CodeVersion, []byte("TPS1\x00\x06\x00\x07")},
		{"older", "the peer supports versions 1 to 3, this node 5 to 5: upgrade the peer", CodeVersion, []byte("TPS1\x00\x01\x00\x03")},
		{"no range", "the peer supports versions 0 to 0", CodeVersion, []byte("TPS1\x00\x00\x00\x00")},
		{"not compressed", "the stream is corrupt", CodeFrame, append(preamble(MaxVersion), "plain text here"...)},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			c := NewConn(readOnlyTransport{bytes.NewReader(tt.b)})
			_, err := c.Receive()
			wantError(t, err, tt.code, tt.want)
			if _, secondErr := c.Receive(); secondErr != err {
				t.Errorf("second Receive: got %v, want the first error", secondErr)
			}
		})
	}
}

func TestConn_RefusesBadStreams(t *testing.T) {
	length := func(n uint64) []byte { return binary.AppendUvarint(nil, n) }
	tests := []struct {
		name, want string
		code       crm.Code
		payload    []byte
	}{
		{"no length", "length: 0 is not", CodeFrame, []byte{0, 0}},
		{"long", "length: 2097153 is not in the range 1 to 2097152", CodeFrame, length(MaxFrame + 1)},
		{"huge", "length: 18446744073709551615 is not", CodeFrame, length(1<<64 - 1)},
		{"overflow", "the stream is corrupt", CodeFrame, bytes.Repeat([]byte{0xff}, 20)},
		{"unknown", "frame kind 42 is unknown", CodeVersion, []byte{1, 42}},
		{"field", "ask.what: 9 is not in the range 1 to 3", CodeFrame, []byte{3, 17, 1, 9}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			_, err := NewConn(readOnlyTransport{bytes.NewReader(compressed(t, tt.payload))}).Receive()
			wantError(t, err, tt.code, tt.want)
		})
	}
}

// The stream ends cleanly only between frames.
func TestConn_Truncations(t *testing.T) {
	push, _ := newEditGenerator().group(2)
	data := wireBytes(t, push, &Gap{Expected: 3})
	first := len(wireBytes(t, push))
	for n := range data {
		c := NewConn(readOnlyTransport{iotest.HalfReader(bytes.NewReader(data[:n]))})
		f, err := c.Receive()
		switch {
		case n >= first && err == nil:
			if !reflect.DeepEqual(f, push) {
				t.Fatalf("%d bytes: got %v", n, f)
			}
			if _, err = c.Receive(); n == first && err != io.EOF {
				t.Fatalf("between frames: %v", err)
			}
		case n == 0 && err != io.EOF:
			t.Fatalf("empty stream: got %v, want io.EOF", err)
		}
		if n > 0 && n != first && !errors.Is(err, io.ErrUnexpectedEOF) && !(n == len(preamble(MaxVersion)) && err == io.EOF) {
			t.Fatalf("%d of %d bytes: %v", n, len(data), err)
		}
	}
}

// TLS detects corruption in transit, so the test only requires that corrupt input does not crash the
// receiver.
func TestConn_SurvivesCorruptInput(t *testing.T) {
	push, batch := newEditGenerator().group(16)
	data := wireBytes(t, push, batch, &Gap{Expected: 3})
	rng := rand.New(rand.NewPCG(1, 2))
	for range 300 {
		b := bytes.Clone(data)
		for range 1 + rng.IntN(4) {
			b[rng.IntN(len(b))] ^= 1 << rng.IntN(8)
		}
		_, _ = receiveAll(NewConn(readOnlyTransport{bytes.NewReader(b)}))
	}
}

func receiveAll(c *Conn) (frames []Frame, err error) {
	for {
		f, err := c.Receive()
		if err != nil {
			return frames, err
		}
		frames = append(frames, f)
	}
}

func TestConn_RefusesWiderWindow(t *testing.T) {
	payload := bytes.Repeat([]byte{1, 42}, 200<<10)
	for _, options := range [][]zstd.EOption{{zstd.WithWindowSize(2 * MaxCompressionWindow)}, {zstd.WithWindowSize(8 << 20)}} {
		_, err := NewConn(readOnlyTransport{bytes.NewReader(compressed(t, payload, options...))}).Receive()
		wantError(t, err, CodeFrame, "the stream is corrupt")
		if !errors.Is(err, zstd.ErrWindowSizeExceeded) {
			t.Errorf("cause: %v", err)
		}
	}
	single := append(preamble(MaxVersion), 0x28, 0xb5, 0x2f, 0xfd, 0xa0, 0, 0, 0x10, 0) // one segment of 1 MiB
	_, err := NewConn(readOnlyTransport{bytes.NewReader(single)}).Receive()
	wantError(t, err, CodeFrame, "the stream is corrupt")
}

// Neither a 2 MiB length prefix without data nor a decompression bomb allocates much memory.
func TestConn_BoundsMemory(t *testing.T) {
	prefixOnly := compressed(t, binary.AppendUvarint(nil, MaxFrame))
	if got := allocated(func() { _, _ = receiveAll(NewConn(readOnlyTransport{bytes.NewReader(prefixOnly)})) }); got > 2<<20 {
		t.Errorf("a length prefix without data allocated %d bytes", got)
	}
	bomb := compressed(t, make([]byte, 64<<20))
	if got := allocated(func() { _, _ = receiveAll(NewConn(readOnlyTransport{bytes.NewReader(bomb)})) }); got > 4<<20 {
		t.Errorf("a %d-byte decompression bomb allocated %d bytes", len(bomb), got)
	}
}

func allocated(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func FuzzReceive(f *testing.F) {
	push, batch := newEditGenerator().group(3)
	f.Add(wireBytes(f, samples()...))
	f.Add(wireBytes(f, push, batch))
	f.Add(compressed(f, binary.AppendUvarint(nil, MaxFrame)))
	f.Add([]byte("GET / HTTP/1.1\r\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		frames, err := receiveAll(NewConn(readOnlyTransport{bytes.NewReader(b)}))
		if err == nil {
			t.Fatal("got no error at the end of the stream")
		}
		for _, frame := range frames {
			if _, err := AppendFrame(nil, frame); err != nil {
				t.Fatalf("received a frame that cannot be encoded: %v", err)
			}
		}
	})
}
