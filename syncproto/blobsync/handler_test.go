package blobsync

import (
	"bufio"
	"bytes"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/wan"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/internal/flow"
	"github.com/tradepost-crm/tradepost/internal/simnet"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

var (
	content   = bytes.Repeat([]byte("contract"), 1000)
	contentID = blob.IDOf(crm.ImportedID("file", "1"), content)
	position  = Position{Timeline: 1, Rev: 1}
)

func newServer(t *testing.T) *Replicator {
	return New(Config{
		Dir: blob.Dir(t.TempDir()), Logger: slog.New(slog.DiscardHandler),
		Cluster: func() (Cluster, error) { return Cluster{Position: position}, nil },
		Access:  func(crm.NodeID) (Access, error) { return Access{Master: true}, nil },
	})
}

// A rawClient writes frames to a Replicator.
type rawClient struct {
	*testing.T
	conn   net.Conn
	in     *bufio.Reader
	served chan error
}

func connect(t *testing.T, r *Replicator) *rawClient {
	network := simnet.New(simnet.Config{Matrix: wan.Uniform(0, "a")})
	host := network.Host("a", "a")
	l, err := host.Listen("1")
	must(t, err)
	conn, err := host.Dial(t.Context(), "a:1")
	must(t, err)
	accepted, err := l.Accept()
	must(t, err)
	c := &rawClient{t, conn, bufio.NewReader(conn), make(chan error, 1)}
	go func() { c.served <- r.Serve(t.Context(), flow.Watch(accepted, 0), 2); close(c.served) }()
	t.Cleanup(func() { network.Close(); <-c.served }) //nolint:errcheck // only waits for the exit
	return c
}

func (c *rawClient) send(kind frameKind, body []byte) {
	_, _ = c.conn.Write(frame{kind, 1, 0, body}.append(nil))
}

func (c *rawClient) await(kind frameKind) frame {
	c.Helper()
	for {
		f, err := readFrame(c.in)
		if must(c.T, err); f.kind == kind {
			return f
		}
	}
}

// offer starts an upload and returns its offset.
func (c *rawClient) offer() int64 {
	c.send(framePut, request{ID: contentID, Position: position}.encode())
	return c.await(frameReady).n
}

// upload sends the part of b that the server lacks, and returns the code of the result.
func (c *rawClient) upload(b []byte) crm.Code {
	c.send(frameData, b[c.offer():])
	return crm.CodeOf(decodeResult(c.await(frameResult).body))
}

func TestWrongContentIsDiscarded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newServer(t)
		if code := connect(t, r).upload(bytes.ToUpper(content)); code != crm.CodeCorrupt || r.State(contentID) == Available {
			t.Errorf("wrong content: got %q", code)
		}
		if code := connect(t, r).upload(content); code != "" {
			t.Errorf("right content: got %q", code)
		}
		must(t, r.Verify(t.Context(), contentID))
	})
}

func TestFullDiskIsReported(t *testing.T) {
	if _, err := os.Stat("/dev/full"); err != nil {
		t.Skip("needs /dev/full")
	}
	synctest.Test(t, func(t *testing.T) {
		r := newServer(t)
		path := r.cfg.Dir.Staging().Path(contentID.String())
		must(t, errors.Join(blob.MakeDir(filepath.Dir(path)), os.Symlink("/dev/full", path)))
		if code := connect(t, r).upload(content); code != crm.CodeDiskFull {
			t.Errorf("full disk: got %q", code)
		}
		must(t, os.Remove(path))
		if code := connect(t, r).upload(content); code != "" {
			t.Errorf("with space: got %q", code)
		}
	})
}

func TestTricklingPeerIsDroppedAndCanResume(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newServer(t)
		c := connect(t, r)
		for i := c.offer(); i < 60 && len(c.served) == 0; i++ {
			c.send(frameData, content[i:i+1])
			time.Sleep(time.Second)
		}
		if len(c.served) == 0 || !errors.Is(<-c.served, flow.ErrStalled) {
			t.Error("a peer that sends one byte per second kept its session")
		}
		if connect(t, r).offer() == 0 {
			t.Error("its bytes were not kept")
		}
	})
}

func TestMalformedFramesEndTheSession(t *testing.T) {
	for name, f := range map[string]frame{
		"unknown kind":     {kind: 99},
		"large body":       {frameData, 2, 0, make([]byte, maxChunk+1)},
		"too much content": {frameData, 1, 0, make([]byte, len(content)+1)},
		"short request":    {frameGet, 2, 0, []byte("x")},
		"negative offset":  {frameGet, 2, -1, request{ID: contentID}.encode()},
		"offset after end": {frameGet, 2, contentID.Size + 1, request{ID: contentID}.encode()},
		"negative size":    {framePut, 2, 0, request{ID: blob.ID{Size: -1}}.encode()},
		"stream in use":    {framePut, 1, 0, request{ID: contentID}.encode()},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := connect(t, newServer(t))
			c.offer()
			_, _ = c.conn.Write(f.append(nil))
			if err := <-c.served; crm.CodeOf(err) != crm.CodeInvalid {
				t.Errorf("%s: got %v", name, err)
			}
		})
	}
}

func TestLargeCorruptBlobIsNeverReadCompletely(t *testing.T) {
	r, large := newServer(t), make([]byte, maxVerifiedAtOpen+1)
	id, err := r.Put(t.Context(), contentID.Owner, bytes.NewReader(large))
	must(t, err)
	large[0]++
	must(t, os.WriteFile(r.cfg.Dir.Path(id), large, 0o600))
	got, err := r.ReadAll(t.Context(), id)
	if crm.CodeOf(err) != crm.CodeCorrupt || len(got) == len(large) || r.State(id) == Available {
		t.Errorf("got %d bytes, %v, and the state %s", len(got), err, r.State(id))
	}
}
