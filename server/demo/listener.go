package demo

import (
	"net"
	"sync"
)

// A dualListener accepts connections from two listeners, so that a node's HTTP port is reachable both over
// loopback and over the simulated WAN.
type dualListener struct {
	loopback, wan net.Listener
	accepted      chan net.Conn
	failed        chan error // receives the error of each accept loop; buffered so that neither blocks
	closing       chan struct{}
	once          sync.Once
	loops         sync.WaitGroup
}

func listenBoth(loopback, wan net.Listener) net.Listener {
	l := &dualListener{loopback: loopback, wan: wan, accepted: make(chan net.Conn), failed: make(chan error, 2), closing: make(chan struct{})}
	for _, inner := range []net.Listener{loopback, wan} {
		l.loops.Go(func() { l.failed <- l.acceptLoop(inner) })
	}
	return l
}

func (l *dualListener) acceptLoop(inner net.Listener) error {
	for {
		c, err := inner.Accept()
		if err != nil {
			return err
		}
		select {
		case l.accepted <- c:
		case <-l.closing:
			c.Close()
		}
	}
}

// Accept returns the next connection to either listener, or the error of the
// first that fails.
func (l *dualListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.accepted:
		return c, nil
	case err := <-l.failed:
		return nil, err
	}
}

// Close closes both listeners and waits for the accept loops.
func (l *dualListener) Close() (err error) {
	l.once.Do(func() {
		close(l.closing)
		err = l.loopback.Close()
		l.wan.Close()
		l.loops.Wait()
	})
	return err
}

// Addr returns the loopback address.
func (l *dualListener) Addr() net.Addr { return l.loopback.Addr() }
