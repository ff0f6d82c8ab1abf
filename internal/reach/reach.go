// Package reach checks that one node can connect to a port of another, and explains a failure. A master that is about
// to join uses it in both directions.
package reach

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/nodeurl"
	"github.com/tradepost-crm/tradepost/internal/egress"
	"github.com/tradepost-crm/tradepost/internal/peer"
)

// CodeUnreachable means that a joining master and an existing one cannot connect to each other.
const CodeUnreachable crm.Code = "join_unreachable"

// The ports of a master, named like their flags.
const (
	Sync = "sync"
	Raft = "raft"
)

// Joiner names the joining node in errors, which are read on its machine.
const Joiner = "this machine"

const (
	connectTimeout = 10 * time.Second
	checkTimeout   = 40 * time.Second // less than peer.Timeout, for which the joining node waits
	attempts       = 3                // a bad link can break a handshake
)

// A Path is one direction between two nodes.
type Path struct {
	From, To string // for errors
	Port     string // Sync or Raft
	Addr     string // host:port
}

// Check completes a TLS handshake on the path, in which config must identify the other node. It takes at most 40 s.
// The error has [CodeUnreachable].
func (p Path) Check(ctx context.Context, dial peer.DialFunc, config *tls.Config) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	for attempt := 1; ; attempt++ {
		dialCtx, cancelDial := context.WithTimeout(ctx, connectTimeout)
		conn, err := dial(dialCtx, p.Addr)
		cancelDial()
		if err != nil {
			return p.DialError(err)
		}
		err = tls.Client(conn, config).HandshakeContext(ctx)
		conn.Close()
		if err == nil {
			return nil
		}
		if attempt == attempts || ctx.Err() != nil { // err is left out, because it describes the other program
			return p.failure(conn.RemoteAddr(), "another program or machine answers there", "correct the DNS record or the port forwarding")
		}
	}
}

// DialError explains why a connection could not be opened. The result has [CodeUnreachable].
func (p Path) DialError(err error) error {
	host, port, _ := net.SplitHostPort(p.Addr)
	if _, ok := errors.AsType[*net.DNSError](err); ok {
		return p.failure(nil, fmt.Sprintf("%s does not resolve on %s", host, p.From), "add a DNS record for it")
	}
	if crm.CodeOf(err) == egress.CodeRefused {
		return p.failure(nil, "it is not a public address", "list all hosts in host.peers at every host")
	}
	var resolved net.Addr
	if e, ok := errors.AsType[*net.OpError](err); ok {
		resolved = e.Addr
	}
	fix := fmt.Sprintf("check that %s is the address of %[4]s, and that firewalls and NAT allow TCP port %[2]s from %s",
		host, port, p.From, p.To)
	return p.failure(resolved, err.Error(), fix)
}

func (p Path) failure(resolved net.Addr, reason, fix string) error {
	if ip := hiddenLoopback(p.Addr, resolved); ip != nil {
		reason = fmt.Sprintf("on %s, that name resolves to the loopback address %s", p.From, ip)
		fix = "correct /etc/hosts there or the DNS record"
	}
	message := fmt.Sprintf("%s cannot reach the %s port of %s at %s: %s; %s, or give %[3]s another address with --advertise-%[2]s; "+
		"then repeat this command", p.From, p.Port, p.To, p.Addr, reason, fix)
	return &crm.Error{Code: CodeUnreachable, Op: "join", Message: message}
}

// hiddenLoopback returns the IP address of resolved if it is a loopback address although addr, a host:port, does not
// look like one. Debian, for example, maps the machine's own name to 127.0.1.1. Otherwise it returns nil.
func hiddenLoopback(addr string, resolved net.Addr) net.IP {
	host, _, _ := net.SplitHostPort(addr)
	if tcp, ok := resolved.(*net.TCPAddr); ok && tcp != nil && tcp.IP.IsLoopback() && !nodeurl.IsLoopbackHost(host) {
		return tcp.IP
	}
	return nil
}

// Answer completes TLS handshakes on l, and does nothing else, until ctx ends. It closes l.
func Answer(ctx context.Context, l net.Listener, config *tls.Config) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() {
		<-ctx.Done()
		l.Close()
	})
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		wg.Go(func() {
			defer conn.Close()
			_ = tls.Server(conn, config).HandshakeContext(ctx) // the other side reports a failure
		})
	}
}
