package peer

import (
	"context"
	"encoding/binary"
	"errors"
	"net"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/tradepost-crm/tradepost/internal/flow"
)

// maxStreams limits the streams of one Caller. A further stream ends the oldest.
const maxStreams = 2

var (
	errReplaced = errors.New("the peer opened too many streams")
	errDropped  = errors.New("stopped waiting for the peer to reconnect")
)

// A Caller is an authenticated node and the protocol that it uses. A stream resumes only for the same Caller.
type Caller struct {
	Node     uint32
	Protocol string
}

// A Server accepts streams and matches new connections to them. The zero value is ready and safe for concurrent use.
type Server struct {
	// Pooled lets a caller keep any number of streams open and idle. Set it only for trusted callers.
	Pooled bool

	mu      sync.Mutex
	streams map[Caller][]*accepted // oldest first
}

// An accepted is the server's side of a stream.
type accepted struct {
	*Stream
	id        [8]byte
	next      chan *link
	newest    atomic.Pointer[link]
	suspended atomic.Bool // waiting for next
}

// Serve serves c, which must be or wrap a [flow.Conn], and returns when it is no longer needed. Authorize the caller
// before every call. If c starts a stream, Serve calls handle, waits until the response has arrived, and returns the
// first error. If c resumes one, the earlier call of handle continues on it.
func (srv *Server) Serve(ctx context.Context, c net.Conn, from Caller, handle func(*Stream) error) error {
	timeout := Timeout
	flow.Of(c).SetTimeout(timeout)
	var g greeting
	if err := binary.Read(c, binary.BigEndian, &g); err != nil {
		return err
	}
	if srv.Pooled {
		timeout = 0
		flow.Of(c).SetTimeout(timeout)
	}
	if g.Resume {
		return srv.resume(c, from, g)
	}
	a := &accepted{Stream: newStream(ctx, c, timeout), id: g.Stream, next: make(chan *link)}
	defer a.Close()
	a.reconnect = a.awaitLink
	a.newest.Store(a.link)
	srv.add(from, a)
	defer srv.remove(from, a)
	if err := handle(a.Stream); err != nil || a.ctx.Err() != nil {
		return err
	}
	defer a.end()
	return a.flush()
}

// DropSuspended ends the streams that are waiting for their client to reconnect.
func (srv *Server) DropSuspended() {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	for _, list := range srv.streams {
		for _, a := range list {
			if a.suspended.Load() {
				a.cancel(errDropped)
			}
		}
	}
}

func (srv *Server) add(from Caller, a *accepted) {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	if srv.streams == nil {
		srv.streams = map[Caller][]*accepted{}
	}
	list := append(srv.streams[from], a)
	if len(list) > maxStreams && !srv.Pooled {
		list[0].cancel(errReplaced)
		list = slices.Delete(list, 0, 1)
	}
	srv.streams[from] = list
}

func (srv *Server) remove(from Caller, a *accepted) {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	srv.streams[from] = slices.DeleteFunc(srv.streams[from], func(other *accepted) bool { return other == a })
}

func (srv *Server) find(from Caller, id [8]byte) *accepted {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	for _, a := range srv.streams[from] {
		if a.id == id {
			return a
		}
	}
	return nil
}

// resume passes c to its stream, and waits until the stream has finished with it.
func (srv *Server) resume(c net.Conn, from Caller, g greeting) error {
	a := srv.find(from, g.Stream)
	if a == nil {
		return binary.Write(c, binary.BigEndian, unknownStream)
	}
	l := newLink(a.ctx, c)
	l.peerReceived = g.Received
	a.newest.Swap(l).close() // this side may not have noticed that it broke
	select {
	case a.next <- l:
	case <-l.done:
	}
	<-l.done
	return nil
}

func (a *accepted) awaitLink(ctx context.Context) (*link, error) {
	a.suspended.Store(true)
	defer a.suspended.Store(false)
	for {
		select {
		case l := <-a.next:
			if binary.Write(l, binary.BigEndian, a.received) == nil {
				return l, nil
			}
			l.close()
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}
