package reload

import (
	"net"
	"strings"
	"sync"
)

// ports keeps the web ports bound while a service is closed, so that clients wait instead of being refused.
type ports struct {
	listen func(addr string) (net.Listener, error)

	mu     sync.Mutex
	opened map[string]*net.TCPListener // by address; they may have been closed since
	held   map[string]net.Listener     // duplicates of their sockets
}

func (p *ports) open(addr string) (l net.Listener, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if held, ok := p.held[addr].(*net.TCPListener); ok {
		l, err = duplicate(held)
	} else if l, err = p.listen(addr); err != nil && p.releasePort(addr) {
		l, err = p.listen(addr)
	}
	if tcp, ok := l.(*net.TCPListener); ok {
		if p.opened == nil {
			p.opened = map[string]*net.TCPListener{}
		}
		p.opened[addr] = tcp
	}
	return l, err
}

// releasePort closes the sockets that hold the port of addr on another interface, and reports whether there were any.
func (p *ports) releasePort(addr string) (released bool) {
	_, port, _ := net.SplitHostPort(addr)
	for other, l := range p.held {
		if strings.HasSuffix(other, ":"+port) {
			l.Close()
			delete(p.held, other)
			released = true
		}
	}
	return released
}

// hold keeps the open ports bound until release is called.
func (p *ports) hold() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.held = map[string]net.Listener{}
	for addr, l := range p.opened {
		if held, err := duplicate(l); err == nil { // otherwise the service binds the port again
			p.held[addr] = held
		}
	}
	clear(p.opened)
}

func (p *ports) release() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, l := range p.held {
		l.Close()
	}
	p.held = nil
}

func duplicate(l *net.TCPListener) (net.Listener, error) {
	f, err := l.File()
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return net.FileListener(f)
}
