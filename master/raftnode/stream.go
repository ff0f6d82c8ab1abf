package raftnode

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/flow"
	"github.com/tradepost-crm/tradepost/internal/peer"
	"github.com/tradepost-crm/tradepost/master/fsm"
)

// The first byte on a connection between masters identifies its purpose. In a restored cluster it is
// preceded by connTimeline and the sender's timeline.
const (
	connRaft       = 'R' // hashicorp/raft RPCs follow
	connVote       = 'V' // one state hash vote follows: see sendVote
	connSeed       = 'S' // a joining master requests the database: see seed.go
	connEntry      = 'E' // an entry for the leader to append to the Raft log follows: see sendEntry
	connAskRemoved = 'M' // a master asks whether it was removed: see askRemoved
	connCall       = 'O' // a request follows: see Node.Call
	connJobs       = 'J' // requests about imports and mass updates follow: see Config.ServeJobs
	connTimeline   = 'T' // a timeline follows (8 bytes, big-endian), then one of the bytes above
)

// A stream manages the connections between masters and implements raft.StreamLayer. Raft receives only
// Raft connections, and only after the handshake, so unauthenticated clients cannot tie it up. Removed
// masters are rejected; see peerfilter.go.
type stream struct {
	addr      string
	lis       net.Listener
	dial      func(ctx context.Context, addr string) (net.Conn, error)
	serverTLS *tls.Config
	clientTLS *tls.Config
	logger    *slog.Logger
	hooks     *streamHooks

	roundTrips roundTrips

	resumable peer.Server // for connRaft and connJobs
	accepted  chan net.Conn
	ctx       context.Context // canceled when the stream closes, which aborts all dials and handshakes
	cancel    context.CancelFunc
	tasks     sync.WaitGroup // the accept loop and the handshakes

	mu    sync.Mutex // protects conns, and keeps ctx from being canceled between a check and a use
	conns map[*trackedConn]struct{}
}

// streamHooks are the callbacks from a stream to its Node.
type streamHooks struct {
	recordVote    func(voteMessage)                            // records another master's vote
	serveSeed     func(*trackedConn) error                     // sends the database to a joining master
	logForwarded  func(ctx context.Context, e fsm.Entry) error // appends a forwarded entry to the Raft log
	timeline      func() (restored uint64, empty bool)         // see Node.timeline
	isAbandoned   func(restored uint64) bool                   // reports whether a restore abandoned the given timeline
	authorizePeer func(crm.NodeID) error                       // authorizes an incoming peer
	verifyPeer    func(addr string, n crm.NodeID) error        // verifies the peer that responds at an address

	serveCall func(context.Context, []byte) ([]byte, error)
	serveJobs func(context.Context, net.Conn)
}

// newStream starts accepting connections. The caller must call closeAll.
func newStream(cfg Config, lis net.Listener, hooks *streamHooks) *stream {
	s := &stream{
		addr:      cfg.Address,
		lis:       lis,
		dial:      cfg.Dial,
		serverTLS: cfg.ServerTLS,
		clientTLS: cfg.ClientTLS,
		logger:    cfg.Logger,
		hooks:     hooks,
		resumable: peer.Server{Pooled: true},
		accepted:  make(chan net.Conn),
		conns:     map[*trackedConn]struct{}{},
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.tasks.Go(s.acceptLoop)
	return s
}

// Addr returns the address that this master advertises to the others.
func (s *stream) Addr() net.Addr { return address(s.addr) }

type address string

func (address) Network() string  { return "tradepost-raft" }
func (a address) String() string { return string(a) }

// Accept returns the next connection for Raft.
func (s *stream) Accept() (net.Conn, error) {
	select {
	case c := <-s.accepted:
		return c, nil
	case <-s.ctx.Done():
		return nil, net.ErrClosed
	}
}

// Close is called by Raft. It does not wait for the stream's goroutines.
func (s *stream) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		return nil
	}
	s.cancel()
	err := s.lis.Close()
	for c := range s.conns {
		err = errors.Join(err, c.raw.Close())
	}
	return err
}

// closeAll closes every connection and waits for the stream's goroutines.
func (s *stream) closeAll() {
	if err := s.Close(); err != nil {
		s.logger.Debug("failed to close connections to other masters", "error", err)
	}
	s.tasks.Wait()
}

// Dial connects Raft to another master. It ignores Raft's timeout, which would apply to whole messages.
func (s *stream) Dial(addr raft.ServerAddress, _ time.Duration) (net.Conn, error) {
	return s.openResumable(s.ctx, string(addr), connRaft, rpcTimeout)
}

// openResumable opens a [peer.Stream] that lasts until it is closed or ctx ends.
func (s *stream) openResumable(ctx context.Context, addr string, purpose byte, timeout time.Duration) (net.Conn, error) {
	return peer.Open(ctx, timeout, func(ctx context.Context) (net.Conn, error) { return s.open(ctx, addr, purpose) })
}

// open dials a master, performs the TLS handshake and sends the connection's purpose.
func (s *stream) open(ctx context.Context, addr string, purpose byte) (net.Conn, error) {
	dialCtx, cancel := context.WithTimeout(ctx, rpcTimeout)
	defer cancel()
	raw, err := s.dial(dialCtx, addr)
	if err != nil {
		return nil, err
	}
	c := s.track(raw)
	if c == nil {
		return nil, net.ErrClosed
	}
	sendPreamble := func() error {
		if c.peer != 0 {
			if err := s.hooks.verifyPeer(addr, c.peer); err != nil {
				return err
			}
		}
		_, err := c.Write(s.preamble(purpose))
		return err
	}
	if err := c.handshake(ctx, s.clientTLS, tls.Client, sendPreamble); err != nil {
		return nil, errors.Join(fmt.Errorf("connect to master %s: %w", addr, err), c.Close())
	}
	return c, nil
}

func (s *stream) acceptLoop() {
	for {
		raw, err := s.lis.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			s.logger.Warn("failed to accept a connection on the raft port", "error", err)
			select {
			case <-time.After(100 * time.Millisecond): // most likely out of file descriptors
				continue
			case <-s.ctx.Done():
				return
			}
		}
		if c := s.track(raw); c != nil {
			s.tasks.Go(func() { s.handleConn(c) })
		}
	}
}

// handleConn performs the handshake on an incoming connection and serves it.
func (s *stream) handleConn(c *trackedConn) {
	defer c.Close()
	ctx, cancel := context.WithTimeout(s.ctx, peer.MaxAnonymousTime)
	defer cancel()
	var purpose byte
	err := c.handshake(ctx, s.serverTLS, tls.Server, func() (err error) {
		purpose, err = s.readPreamble(c)
		return err
	})
	if err == nil {
		err = s.serve(c, purpose)
	}
	if err != nil {
		s.logger.Debug("rejected a connection on the raft port", "from", c.raw.RemoteAddr(), "peer", c.peer, "error", err)
	}
}

// serve dispatches a connection by purpose, and returns when it is no longer needed.
func (s *stream) serve(c *trackedConn, purpose byte) (err error) {
	if purpose == connSeed {
		return s.hooks.serveSeed(c) // it does its own authorization
	}
	if c.peer != 0 {
		err = s.hooks.authorizePeer(c.peer)
	}
	caller := peer.Caller{Node: uint32(c.peer), Protocol: string(purpose)}
	switch {
	case purpose == connAskRemoved:
		return writeResponse(c, err)
	case err != nil:
		return err
	case purpose == connVote:
		return s.handleVote(c)
	case purpose == connEntry:
		return s.handleEntry(c)
	case purpose == connCall && s.hooks.serveCall != nil:
		return s.handleCall(c)
	case purpose == connJobs && s.hooks.serveJobs != nil:
		return s.resumable.Serve(s.ctx, c, caller, func(c *peer.Stream) error {
			s.hooks.serveJobs(s.ctx, c)
			return nil
		})
	case purpose == connRaft:
		return s.resumable.Serve(s.ctx, c, caller, s.passToRaft)
	}
	return nil
}

// passToRaft returns when c has ended.
func (s *stream) passToRaft(c *peer.Stream) error {
	select {
	case s.accepted <- c:
	case <-c.Done():
	}
	<-c.Done()
	return nil
}

// disconnectRemoved closes the connections of every master for which authorize returns code node_removed.
func (s *stream) disconnectRemoved(authorize func(crm.NodeID) error) {
	s.mu.Lock()
	open := map[crm.NodeID][]*trackedConn{}
	for c := range s.conns {
		if c.peer != 0 {
			open[c.peer] = append(open[c.peer], c)
		}
	}
	s.mu.Unlock()
	for n, conns := range open {
		err := authorize(n)
		if crm.CodeOf(err) != crm.CodeRemoved {
			continue
		}
		s.logger.Info("closing connections to a removed master", "peer", n, "connections", len(conns))
		for _, c := range conns {
			c.Close()
		}
	}
}

// track adds a connection to s.conns. If the stream is closed, it closes the connection and returns nil.
func (s *stream) track(raw net.Conn) *trackedConn {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		raw.Close()
		return nil
	}
	watched := flow.Watch(raw, rpcTimeout)
	c := &trackedConn{Conn: watched, raw: watched, stream: s}
	s.conns[c] = struct{}{}
	return c
}

// A trackedConn is a connection that is closed with its stream.
type trackedConn struct {
	net.Conn // raw, or TLS over raw
	raw      *flow.Conn
	stream   *stream
	peer     crm.NodeID // from the peer's certificate, set under stream.mu; 0 during the handshake and without TLS
}

// NetConn returns the connection below TLS, for [flow.Of].
func (c *trackedConn) NetConn() net.Conn { return c.raw }

// Close closes the connection without sending a TLS close_notify, which could block.
func (c *trackedConn) Close() error {
	c.stream.mu.Lock()
	delete(c.stream.conns, c)
	c.stream.mu.Unlock()
	return c.raw.Close()
}

// handshake performs the TLS handshake, unless config is nil, and then calls afterHandshake. Both must
// finish before ctx ends.
func (c *trackedConn) handshake(ctx context.Context, config *tls.Config, wrapTLS func(net.Conn, *tls.Config) *tls.Conn, afterHandshake func() error) error {
	defer context.AfterFunc(ctx, func() { c.raw.Close() })()
	if config != nil {
		tlsConn, start := wrapTLS(c.raw, config), time.Now()
		if err := tlsConn.HandshakeContext(ctx); err != nil {
			return err
		}
		id, err := auth.PeerIdentity(tlsConn.ConnectionState())
		if err != nil {
			return err
		}
		c.stream.roundTrips.record(crm.NodeID(id.Node), time.Since(start))
		c.stream.mu.Lock()
		c.Conn, c.peer = tlsConn, crm.NodeID(id.Node)
		c.stream.mu.Unlock()
	}
	return afterHandshake()
}

// preamble returns the first bytes to send on a connection.
func (s *stream) preamble(purpose byte) []byte {
	timeline, _ := s.hooks.timeline()
	if timeline == 0 {
		return []byte{purpose}
	}
	return append(binary.BigEndian.AppendUint64([]byte{connTimeline}, timeline), purpose)
}

// readPreamble reads the preamble and returns the connection's purpose. Masters on a timeline that a
// restore abandoned have the same IDs and may still be running, so connections between timelines are
// rejected. There are three exceptions: a master on an abandoned timeline may ask whether it was removed,
// a master without data accepts any leader, and a seed request carries no timeline.
func (s *stream) readPreamble(c *trackedConn) (purpose byte, err error) {
	var b [8]byte
	if _, err := io.ReadFull(c, b[:1]); err != nil {
		return 0, err
	}
	purpose = b[0]
	var theirs uint64
	if purpose == connTimeline {
		if _, err := io.ReadFull(c, b[:]); err != nil {
			return 0, err
		}
		theirs = binary.BigEndian.Uint64(b[:])
		if _, err := io.ReadFull(c, b[:1]); err != nil {
			return 0, err
		}
		purpose = b[0]
	}
	ours, empty := s.hooks.timeline()
	timelinesDiffer := ours != theirs && !empty && purpose != connSeed
	if timelinesDiffer && (purpose != connAskRemoved || !s.hooks.isAbandoned(theirs)) {
		return 0, fmt.Errorf("the other master is on timeline %d and this one is on %d (0 means never restored); "+
			"stop the master whose timeline was abandoned by a restore",
			theirs, ours)
	}
	return purpose, nil
}
