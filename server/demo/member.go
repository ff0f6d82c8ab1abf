package demo

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/wan"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/simnet"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
)

// A Member is a node of the cluster, running or stopped.
type Member struct {
	Name     string // host name on the WAN; for a branch, also the site name
	Role     auth.Role
	Site     string
	Location wan.Site
	c        *Cluster

	mu         sync.Mutex // guards the fields below
	settings   config.Settings
	protocol   uint16 // see SetProtocol
	host       *simnet.Host
	node       *server.Node // nil while down
	stopping   bool         // the node is being stopped on purpose
	nonvoter   bool         // the node is a non-voting master
	cancel     context.CancelFunc
	ended      chan struct{} // closed when Run has returned
	crashCount int           // number of simulated crashes so far; names the copy of the data directory
}

// env returns the node's environment, with networking routed through h.
func (m *Member) env(h *simnet.Host) config.Env {
	env := m.c.env
	env.Protocol = m.protocol
	env.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
		if m.c.opts.HTTPSOnly && m.Role != auth.RoleMaster && !strings.HasSuffix(addr, wanHTTPPort) {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		return h.Dial(ctx, addr)
	}
	env.Listen = func(addr string) (net.Listener, error) {
		_, port, err := net.SplitHostPort(addr)
		if err != nil {
			return nil, err
		}
		return h.Listen(port)
	}
	env.ListenPacket = func(addr string) (net.PacketConn, error) {
		_, port, err := net.SplitHostPort(addr)
		if err != nil {
			return nil, err
		}
		return h.ListenPacket(port)
	}
	env.LookupHostsFile = func(string) net.IP { return nil } // the simulated WAN has its own names
	env.Fatal = m.c.fail
	env.WAN = m.c.wanControls()
	if m.c.opts.Virtual {
		env.GrowBytes = 1 << 20 // simulations start many masters with little data
	}
	if m.c.opts.SignInLinks {
		env.Demo, env.MaxBackoff = m.demoRoutes(), 2*time.Second // reconnect quickly, because a user is waiting for the branch to come back online
	}
	return env
}

// listenHTTP listens on the simulated WAN and, except in virtual time, also on the real address addr.
func (m *Member) listenHTTP(h *simnet.Host, addr string) (net.Listener, error) {
	wan, err := h.Listen(wanHTTPPort[1:])
	if err != nil || m.c.opts.Virtual {
		return wan, err
	}
	loopback, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, errors.Join(err, wan.Close())
	}
	return listenBoth(loopback, wan), nil
}

// open opens the node. It listens first, because the links in emails need the port. m.mu must be held.
func (m *Member) open() (*server.Node, error) {
	settings, env := m.settings, m.env(m.host)
	if env.NoHTTP {
		return server.Open(settings, env)
	}
	l, err := m.listenHTTP(m.host, settings.Listen.HTTP)
	env.ListenHTTP = func(string) (net.Listener, error) { return l, err }
	if err != nil {
		return server.Open(settings, env) // fails with the usual explanation
	}
	if m.Role == auth.RoleMaster && !m.c.opts.Virtual && settings.URL == "" && !settings.BehindProxy {
		settings.URL = "http://" + l.Addr().String()
	}
	n, openErr := server.Open(settings, env)
	if openErr != nil {
		l.Close() // Open may have failed before it took the listener
	}
	return n, openErr
}

// Start opens the node's data directory and runs the node. It does nothing if the node is already running.
func (m *Member) Start() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.node != nil {
		return nil
	}
	if m.c.opts.SignInLinks {
		if err := checkLoopback(m.settings.Listen.HTTP); err != nil {
			return err
		}
	}
	m.host = m.host.Revive()
	n, err := m.open()
	if err != nil {
		return fmt.Errorf("start %s: %w", m.Name, err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	m.node, m.stopping, m.cancel, m.ended = n, false, cancel, make(chan struct{})
	ended := m.ended
	m.c.running.Go(func() {
		defer close(ended)
		if err := n.Run(ctx); err != nil && !m.isStopping() {
			m.c.fail(fmt.Errorf("node %s stopped: %w", m.Name, err))
		}
	})
	return nil
}

func (m *Member) isStopping() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.stopping
}

// stopRunning stops the node's Run, after crashing its host if crash is set. It returns the node, which is
// still open, or nil if the node was down.
func (m *Member) stopRunning(crash bool) *server.Node {
	m.mu.Lock()
	n, cancel, ended := m.node, m.cancel, m.ended
	m.node, m.stopping = nil, true
	host := m.host
	m.mu.Unlock()
	if n == nil {
		return nil
	}
	if crash {
		host.Crash()
	}
	cancel()
	<-ended
	return n
}

// Stop shuts the node down gracefully. It does nothing if the node is down.
func (m *Member) Stop() error {
	if n := m.stopRunning(false); n != nil {
		return wrapCloseError(m, n.Close())
	}
	return nil
}

func wrapCloseError(m *Member, err error) error {
	if err != nil {
		return fmt.Errorf("close %s: %w", m.Name, err)
	}
	return nil
}

// Crash simulates a crash of the node, as described in the package documentation. It does nothing if the
// node is down.
func (m *Member) Crash() error {
	n := m.stopRunning(true)
	if n == nil {
		return nil
	}
	if m.Role == auth.RoleMaster {
		return wrapCloseError(m, n.Close())
	}
	m.mu.Lock()
	m.crashCount++
	from, to := m.settings.Dir, filepath.Join(m.c.dir, fmt.Sprintf("%s-%d", m.Name, m.crashCount))
	m.settings.Dir = to
	m.mu.Unlock()
	if err := CopyDir(to, from); err != nil {
		return errors.Join(fmt.Errorf("crash %s: %w", m.Name, err), n.Close())
	}
	// Close writes only to the original files, which are never opened again.
	return errors.Join(wrapCloseError(m, n.Close()), os.RemoveAll(from))
}

// CopyDir copies the data directory of a node that is not running.
func CopyDir(to, from string) error {
	return filepath.WalkDir(from, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(from, path)
		if err != nil {
			return err
		}
		if d.IsDir() {
			return os.MkdirAll(filepath.Join(to, rel), 0o700)
		}
		return copyFile(filepath.Join(to, rel), path)
	})
}

func copyFile(to, from string) error {
	b, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return os.WriteFile(to, b, 0o600)
}

// Node returns the running node, or an error with code unavailable if it is down.
func (m *Member) Node() (*server.Node, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.node == nil {
		return nil, &crm.Error{Code: crm.CodeUnavailable, Op: "use node", Item: m.Name, Message: "the node is down"}
	}
	return m.node, nil
}

// API returns the interface for reading and writing the node's records in this process; see
// [server.Node.API].
func (m *Member) API() (app.Node, error) {
	n, err := m.Node()
	if err != nil {
		return nil, err
	}
	return n.API(), nil
}

// SetProtocol sets the highest protocol version that the node supports, starting with its next start. It
// simulates installing another release. Zero means syncproto.MaxVersion.
func (m *Member) SetProtocol(protocol uint16) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.protocol = protocol
}

// IsNonvoter reports whether the node joined as a non-voting master and has not been promoted since.
func (m *Member) IsNonvoter() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.nonvoter
}

func (m *Member) setNonvoter(nonvoter bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.nonvoter = nonvoter
}

// Up reports whether the node is running.
func (m *Member) Up() bool {
	_, err := m.Node()
	return err == nil
}

// Dir returns the node's data directory. A replica gets a new one after each crash.
func (m *Member) Dir() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.settings.Dir
}
