package syncserver

import (
	"net"
	"net/netip"
	"slices"
	"sync"
)

// A handshakePool shares maxHandshakes slots among anonymous sources. One source may use them all, because many
// branches can be behind one proxy, but only until another source needs one.
type handshakePool struct {
	mu              sync.Mutex
	active, waiting []*handshakeSlot // oldest first
}

// A handshakeSlot is a connection's place in a pool.
type handshakeSlot struct {
	pool    *handshakePool
	conn    net.Conn
	source  string
	granted chan struct{} // closed when the handshake may start
}

// sourceOf returns the host of addr or, for IPv6, its /48, which one subscriber can have.
func sourceOf(addr net.Addr) string {
	host, _, _ := net.SplitHostPort(addr.String())
	if ip, err := netip.ParseAddr(host); err == nil && ip.Unmap().Is6() {
		return netip.PrefixFrom(ip, 48).Masked().String()
	}
	return host
}

// request returns a slot for c without waiting for it. If too many are waiting, it closes c and returns nil.
func (p *handshakePool) request(c net.Conn) *handshakeSlot {
	s := &handshakeSlot{p, c, sourceOf(c.RemoteAddr()), make(chan struct{})}
	dropped := p.add(s)
	if dropped != nil {
		dropped.conn.Close()
	}
	if dropped == s {
		return nil
	}
	return s
}

func (p *handshakePool) add(s *handshakeSlot) (dropped *handshakeSlot) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.active) == maxHandshakes {
		dropped = p.evictFor(s.source)
	}
	switch {
	case len(p.active) < maxHandshakes:
		p.grant(s)
	case len(p.waiting) < maxWaitingHandshakes:
		p.waiting = append(p.waiting, s)
	default:
		return s
	}
	return dropped
}

// evictFor removes the newest handshake of the largest source, if that has at least two more than source.
func (p *handshakePool) evictFor(source string) *handshakeSlot {
	counts, most, newest := map[string]int{}, 0, 0
	for i, s := range p.active {
		if counts[s.source]++; counts[s.source] >= most {
			most, newest = counts[s.source], i
		}
	}
	if most < counts[source]+2 {
		return nil
	}
	evicted := p.active[newest]
	p.active = slices.Delete(p.active, newest, newest+1)
	return evicted
}

func (p *handshakePool) grant(s *handshakeSlot) {
	p.active = append(p.active, s)
	close(s.granted)
}

// release passes on a granted slot, unless it was evicted.
func (s *handshakeSlot) release() {
	p := s.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	p.active = slices.DeleteFunc(p.active, func(other *handshakeSlot) bool { return other == s })
	if len(p.active) < maxHandshakes && len(p.waiting) > 0 {
		p.grant(p.waiting[0])
		p.waiting = slices.Delete(p.waiting, 0, 1)
	}
}

func (s *handshakeSlot) crowded() bool {
	s.pool.mu.Lock()
	defer s.pool.mu.Unlock()
	return len(s.pool.active) > maxHandshakes/4
}
