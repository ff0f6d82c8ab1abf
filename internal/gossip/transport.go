package gossip

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
)

const (
	maxPacketBytes    = 64 << 10              // bytes; the largest UDP payload fits
	maxInboundStreams = 64                    // inbound streams at a time
	errorPause        = 50 * time.Millisecond // between failed reads or accepts
)

// A PacketTransport carries gossip over any net.PacketConn and net.Listener. Addresses are opaque strings.
// Over UDP they must be IP:port, although seeds may be host:port. Over another network they are whatever
// its WriteTo and dial accept. The sender address of a packet is only logged.
type PacketTransport struct {
	pc        net.PacketConn
	listener  net.Listener
	dial      func(ctx context.Context, addr string) (net.Conn, error)
	advertise string
	udp       bool // pc requires *net.UDPAddr

	packets        chan *memberlist.Packet
	streams        chan net.Conn
	refusedStreams atomic.Uint64 // inbound streams refused because of maxInboundStreams

	ctx    context.Context // ends at Shutdown; memberlist dials without a context
	cancel context.CancelFunc

	loops       sync.WaitGroup // the two reading goroutines
	openStreams sync.WaitGroup // streams that memberlist has not closed yet

	mu           sync.Mutex // protects what follows
	open         map[*stream]struct{}
	inboundCount int
	closed       bool
	book         addressBook
}

var _ memberlist.NodeAwareTransport = (*PacketTransport)(nil)

// NewPacketTransport returns a transport for Config.Transport. It takes ownership of pc and l, and starts
// nothing before Gossip.Run. Packets are written to a *net.UDPAddr if pc is a UDP socket, and otherwise to
// a net.Addr whose String is the opaque address. dial opens a stream; its context ends on timeout or
// Shutdown. Streams must support deadlines. advertise is this node's own address, at most MaxAddressBytes
// long.
func NewPacketTransport(pc net.PacketConn, l net.Listener, dial func(ctx context.Context, addr string) (net.Conn, error), advertise string) *PacketTransport {
	_, udp := pc.LocalAddr().(*net.UDPAddr)
	ctx, cancel := context.WithCancel(context.Background())
	return &PacketTransport{
		pc: pc, listener: l, dial: dial, advertise: advertise, udp: udp,
		packets: make(chan *memberlist.Packet),
		streams: make(chan net.Conn),
		ctx:     ctx, cancel: cancel,
		open: make(map[*stream]struct{}),
		book: make(addressBook),
	}
}

// start starts the receive loops.
func (t *PacketTransport) start() {
	t.loops.Go(t.readPackets)
	t.loops.Go(t.acceptStreams)
}

// Shutdown closes everything and returns when the transport's goroutines have
// ended and memberlist has closed all its streams.
func (t *PacketTransport) Shutdown() error {
	t.cancel()
	t.pc.Close()
	t.listener.Close()
	t.mu.Lock()
	t.closed = true
	for s := range t.open {
		s.Conn.Close() // its owner sees an error and closes s itself
	}
	t.mu.Unlock()
	t.loops.Wait()
	t.openStreams.Wait()
	return nil
}

// PacketCh delivers received packets.
func (t *PacketTransport) PacketCh() <-chan *memberlist.Packet { return t.packets }

// StreamCh delivers accepted streams.
func (t *PacketTransport) StreamCh() <-chan net.Conn { return t.streams }

// FinalAdvertiseAddr returns the advertised address, or its synthetic address if it is not an IP:port. The
// arguments are ignored.
func (t *PacketTransport) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	ip, port := syntheticAddr(t.advertise)
	return ip, int(port), nil
}

// WriteTo sends a packet to a host:port that memberlist knows.
func (t *PacketTransport) WriteTo(b []byte, addr string) (time.Time, error) {
	return t.WriteToAddress(b, memberlist.Address{Addr: addr})
}

// WriteToAddress sends a packet to a node. Before Shutdown, errors are *net.OpError, which memberlist
// counts as a failure of the remote node. After Shutdown the error is net.ErrClosed, which makes
// memberlist abort the probe immediately.
func (t *PacketTransport) WriteToAddress(b []byte, to memberlist.Address) (time.Time, error) {
	if t.ctx.Err() != nil {
		return time.Time{}, net.ErrClosed
	}
	addr, err := t.packetAddr(to.Addr)
	if err == nil {
		_, err = t.pc.WriteTo(b, addr)
	}
	if err != nil {
		return time.Time{}, &net.OpError{Op: "write", Net: "udp", Addr: addr, Err: err}
	}
	return time.Now(), nil
}

func (t *PacketTransport) packetAddr(hostPort string) (net.Addr, error) {
	addr := t.realAddr(hostPort)
	if !t.udp {
		return opaqueAddr(addr), nil
	}
	ap, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, err
	}
	return net.UDPAddrFromAddrPort(ap), nil
}

// DialTimeout opens a stream to a host:port that memberlist knows.
func (t *PacketTransport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return t.DialAddressTimeout(memberlist.Address{Addr: addr}, timeout)
}

// DialAddressTimeout opens a stream to a node. The stream's initial deadline is timeout from now, because
// memberlist writes its label before it sets a deadline.
func (t *PacketTransport) DialAddressTimeout(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(t.ctx, timeout)
	defer cancel()
	conn, err := t.dial(ctx, t.realAddr(to.Addr))
	if err != nil {
		return nil, err
	}
	s, err := t.track(conn, false)
	if err != nil {
		conn.Close()
		return nil, err
	}
	_ = s.SetDeadline(time.Now().Add(timeout))
	return s, nil
}

func (t *PacketTransport) readPackets() {
	buf := make([]byte, maxPacketBytes)
	for t.ctx.Err() == nil {
		n, from, err := t.pc.ReadFrom(buf)
		at := time.Now()
		if err != nil {
			t.pauseAfterError()
			continue
		}
		if n == 0 {
			continue
		}
		packet := &memberlist.Packet{Buf: append([]byte(nil), buf[:n]...), From: from, Timestamp: at}
		select {
		case t.packets <- packet:
		case <-t.ctx.Done():
		}
	}
}

func (t *PacketTransport) acceptStreams() {
	for t.ctx.Err() == nil {
		conn, err := t.listener.Accept()
		if err != nil {
			t.pauseAfterError()
			continue
		}
		s, err := t.track(conn, true)
		if err != nil {
			conn.Close()
			continue
		}
		select {
		case t.streams <- s:
		case <-t.ctx.Done():
			s.Close()
		}
	}
}

// pauseAfterError waits briefly, to prevent a busy loop on a failing socket.
func (t *PacketTransport) pauseAfterError() {
	select {
	case <-time.After(errorPause):
	case <-t.ctx.Done():
	}
}

// registerAddr adds addr to the address book and returns the host:port to give memberlist.
func (t *PacketTransport) registerAddr(addr string) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.book.add(addr)
}

func (t *PacketTransport) realAddr(hostPort string) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.book.realAddr(hostPort)
}
