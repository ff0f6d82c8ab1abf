package peer

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/fleet/wan"
	"github.com/tradepost-crm/tradepost/internal/flow"
	"github.com/tradepost-crm/tradepost/internal/simnet"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A testLink connects a branch to a server that reads len(data) bytes and sends them back.
type testLink struct {
	*simnet.Network
	branch  *simnet.Host
	data    []byte
	server  Server
	results chan error // of each call of Serve that failed
}

// withLink runs test on a link of 16 kbit/s with a round trip of 700 ms. Port N authenticates its callers as node N.
func withLink(t *testing.T, test func(*testing.T, *testLink)) {
	synctest.Test(t, func(t *testing.T) {
		network := simnet.New(simnet.Config{Matrix: wan.Uniform(700*time.Millisecond, "hq", "ship"), Bandwidth: 2000})
		l := &testLink{Network: network, branch: network.Host("ship", "ship"), data: make([]byte, 300_000), results: make(chan error, 100)}
		rand.NewChaCha8([32]byte{}).Read(l.data)
		var wg sync.WaitGroup
		t.Cleanup(func() { network.Close(); wg.Wait() })
		hq := network.Host("hq", "hq")
		for node, port := range map[uint32]string{1: "1", 2: "2"} {
			lis, err := hq.Listen(port)
			must(t, err)
			wg.Go(func() {
				for c, err := lis.Accept(); err == nil; c, err = lis.Accept() {
					wg.Go(func() {
						defer c.Close()
						if err := l.server.Serve(t.Context(), flow.Watch(c, 0), Caller{Node: node}, l.echo); err != nil {
							l.results <- err
						}
					})
				}
			})
		}
		test(t, l)
	})
}

func (l *testLink) echo(s *Stream) error {
	b := make([]byte, len(l.data))
	if _, err := io.ReadFull(s, b); err != nil {
		return err
	}
	_, err := s.Write(b)
	return err
}

// open starts a stream as node 1, which resumes at the given address.
func (l *testLink) open(t *testing.T, resumeAt string) *Stream {
	addr := "hq:1"
	s, err := Open(t.Context(), Timeout, func(ctx context.Context) (net.Conn, error) {
		c, err := l.branch.Dial(ctx, addr)
		addr = resumeAt
		return flow.Watch(c, Timeout), err
	})
	must(t, err)
	return s
}

func TestStream_ResumesInBothDirections(t *testing.T) {
	withLink(t, func(t *testing.T, l *testLink) {
		for i := range 100 {
			defer time.AfterFunc(time.Duration(i+1)*23*time.Second, func() { _ = l.ResetSite("ship") }).Stop()
		}
		s, start := l.open(t, "hq:1"), time.Now()
		_, err := s.Write(l.data)
		must(t, err)
		got, err := io.ReadAll(s)
		must(t, err)
		took, ideal := time.Since(start), time.Duration(2*len(l.data)/2000)*time.Second
		if !bytes.Equal(got, l.data) || took > ideal*5/4 {
			t.Errorf("got %d bytes in %v, want the %d that were sent in little more than %v", len(got), took, len(l.data), ideal)
		}
	})
}

func TestStream_ResumesOnlyForItsCaller(t *testing.T) {
	withLink(t, func(t *testing.T, l *testLink) {
		time.AfterFunc(20*time.Second, func() { _ = l.ResetSite("ship") })
		start := time.Now()
		if _, err := l.open(t, "hq:2").Write(l.data); err == nil || time.Since(start) > 25*time.Second {
			t.Errorf("resuming as another node: got %v after %v, want a refusal", err, time.Since(start))
		}
		if err := <-l.results; time.Since(start) > minResumeWait+40*time.Second {
			t.Errorf("the server gave up only after %v: %v", time.Since(start), err)
		}
	})
}

func TestStream_DoesNotResumeASmallExchange(t *testing.T) {
	withLink(t, func(t *testing.T, l *testLink) {
		s := l.open(t, "hq:1")
		_, err := s.Write(l.data[:100])
		must(t, err)
		start := time.Now()
		time.AfterFunc(5*time.Second, func() { _ = l.ResetSite("ship") })
		if _, err := io.ReadAll(s); err == nil || time.Since(start) != 5*time.Second {
			t.Errorf("got %v after %v, want an error at the reset", err, time.Since(start))
		}
	})
}

func TestServer_EndsATrickle(t *testing.T) {
	withLink(t, func(t *testing.T, l *testLink) {
		s, start := l.open(t, "hq:1"), time.Now()
		for tick := time.Tick(5 * time.Second); len(l.results) == 0 && time.Since(start) < time.Hour; <-tick {
			_, _ = s.Write([]byte{1})
		}
		if err := <-l.results; !errors.Is(err, flow.ErrStalled) || time.Since(start) > 2*Timeout {
			t.Errorf("got %v after %v", err, time.Since(start))
		}
	})
}

func TestServer_LimitsStreams(t *testing.T) {
	withLink(t, func(t *testing.T, l *testLink) {
		for range maxStreams + 1 {
			_, err := l.open(t, "hq:1").Write([]byte{1})
			must(t, err)
		}
		if err := <-l.results; !errors.Is(err, errReplaced) {
			t.Errorf("got %v, want %v", err, errReplaced)
		}
	})
}

func TestServer_RejectsBadFrames(t *testing.T) {
	withLink(t, func(t *testing.T, l *testLink) {
		for name, frame := range map[string][]byte{"unsent data acknowledged": {1, 0}, "too large": binary.AppendUvarint([]byte{0}, maxChunk+1)} {
			c, err := l.branch.Dial(t.Context(), "hq:1")
			must(t, err)
			_, err = c.Write(append(make([]byte, binary.Size(greeting{})), frame...))
			must(t, err)
			if err := <-l.results; !errors.Is(err, errProtocol) {
				t.Errorf("%s: got %v", name, err)
			}
		}
	})
}
