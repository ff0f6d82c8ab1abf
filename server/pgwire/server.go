// Package pgwire serves read-only SQL over the PostgreSQL protocol, version 3.0.
//
// It handles TLS, authentication, sessions and limits. Package sqlquery runs the queries. A result is complete
// and audited before its first row is sent, so a slow client holds only memory.
// See https://www.postgresql.org/docs/15/protocol-flow.html and docs/api/sql.md.
package pgwire

import (
	"context"
	"crypto/subtle"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"runtime/debug"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
	"golang.org/x/net/netutil"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/accounts"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/sqlengine"
)

// Config holds the dependencies and limits of a Server.
type Config struct {
	App           *app.App
	Accounts      *accounts.Service
	Metrics       Metrics
	TLS           *tls.Config
	CheckUnlocked func() error // returns an error while the node may not show records; may be nil

	Timeout        time.Duration // for one query, including its wait for other queries
	MaxConnections int
	MemoryBytes    int64 // for all connections together
	RateLimit      int   // records that a service account may scan per second, averaged over a minute; 0 means no limit
}

const (
	maxRunningQueries = 2
	maxHandshakes     = 64 // connections beyond MaxConnections, for clients that authenticate or cancel a query
	maxMessageBytes   = 256 << 10
	handshakeTimeout  = 10 * time.Second
	writeTimeout      = time.Minute
	idleTimeout       = 30 * time.Minute
)

// A Server is the SQL endpoint of a node.
type Server struct {
	cfg     Config
	memory  sqlengine.Pool
	running chan struct{} // a semaphore
	rate    auth.Throttle

	mu       sync.Mutex // protects the fields below
	sessions map[uint32]*session
	lastID   uint32
}

// New returns a Server.
func New(cfg Config) *Server {
	s := &Server{cfg: cfg, running: make(chan struct{}, maxRunningQueries), sessions: map[uint32]*session{}}
	s.memory.Limit = cfg.MemoryBytes / 2 // SQLite gets the same amount
	if cfg.RateLimit > 0 {
		s.rate.Burst, s.rate.Every = cfg.RateLimit*60, time.Second/time.Duration(cfg.RateLimit)
	}
	return s
}

// Run serves connections until ctx ends. It then closes lis and all connections, and waits for their queries.
func (s *Server) Run(ctx context.Context, lis net.Listener) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	lis = netutil.LimitListener(lis, s.cfg.MaxConnections+maxHandshakes)
	context.AfterFunc(ctx, func() { lis.Close() })
	for ctx.Err() == nil {
		conn, err := lis.Accept()
		if err == nil {
			wg.Go(func() { s.serve(ctx, conn) })
			continue
		}
		select { // a lack of file descriptors must not stop the node
		case <-ctx.Done():
		case <-time.After(time.Second):
			s.cfg.App.Env().Logger.Warn("failed to accept an SQL connection", "error", err)
		}
	}
	return nil
}

func (s *Server) serve(ctx context.Context, raw net.Conn) {
	defer raw.Close()
	defer context.AfterFunc(ctx, func() { raw.Close() })()
	defer func() {
		if p := recover(); p != nil {
			s.cfg.App.Env().Logger.Error("panic in an SQL connection", "panic", p, "stack", string(debug.Stack()))
		}
	}()
	c := &session{server: s, conn: newConn(raw), statements: map[string]*statement{}, portals: map[string]*portal{}}
	defer c.close()
	err := c.start(ctx)
	if err == nil {
		err = c.serve(ctx)
	}
	if !errors.Is(err, errDisconnected) {
		c.conn.Send(c.errorResponse("FATAL", err))
		_ = c.conn.flush() // the connection is closed in any case
	}
}

// register counts an authenticated session, and gives it an ID.
func (s *Server) register(c *session) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.sessions) >= s.cfg.MaxConnections {
		return sqlengine.Errorf(stateTooManyConnections, "this node allows %d SQL connections; close one, or raise sql.max_connections", s.cfg.MaxConnections)
	}
	s.lastID++
	c.key.ProcessID, s.sessions[s.lastID] = s.lastID, c
	s.cfg.Metrics.connections.Set(float64(len(s.sessions)))
	return nil
}

func (s *Server) unregister(c *session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.sessions, c.key.ProcessID)
	s.cfg.Metrics.connections.Set(float64(len(s.sessions)))
}

func (s *Server) cancel(req *pgproto3.CancelRequest) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c := s.sessions[req.ProcessID]; c != nil && subtle.ConstantTimeCompare(c.key.SecretKey, req.SecretKey) == 1 {
		if cancel := c.cancelQuery.Load(); cancel != nil {
			(*cancel)(sqlengine.Errorf(stateCanceled, "the query was canceled by the client"))
		}
	}
}

// costPerStatement is the cost of compiling a statement, as a number of records scanned.
const costPerStatement = 200

// admit returns an error if the caller is over the rate limit, and otherwise has the call's work charged to it.
func (s *Server) admit(c *app.Call) error {
	if s.cfg.RateLimit == 0 {
		return nil
	}
	if wait := s.rate.RetryAfter(c.Actor, c.App.Now()); wait > 0 {
		return &crm.Error{Code: api.CodeRateLimited, Message: fmt.Sprintf("rate limit exceeded; try again in %d seconds", wait/time.Second+1)}
	}
	c.OnCost = func(records int) { s.rate.Spend(c.Actor, records, c.App.Now()) }
	c.AddCost(costPerStatement)
	return nil
}
