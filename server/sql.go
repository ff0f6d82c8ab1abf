package server

import (
	"cmp"
	"context"
	"crypto/tls"
	"net"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/pgwire"
)

// An sqlEndpoint is the node's SQL server and its port. Both are nil if the endpoint is disabled.
type sqlEndpoint struct {
	server   *pgwire.Server
	listener net.Listener
}

func (e *sqlEndpoint) open(n *Node, checkUnlocked func() error) error {
	s, metrics := n.settings.SQL, pgwire.NewMetrics(n.registry)
	if s.Listen == "" {
		return nil
	}
	cert := &webCert{certFile: cmp.Or(s.Cert, n.settings.WebCert), keyFile: cmp.Or(s.Key, n.settings.WebKey), log: n.log()}
	if err := cert.load(); err != nil {
		return config.Invalid("sql.cert", "%v", err)
	}
	lis, err := n.env.Listen(s.Listen)
	if err != nil {
		return &crm.Error{Code: crm.CodeUnavailable, Op: "listen", Item: s.Listen, Message: "cannot listen on the SQL address; choose another in sql.listen", Err: err}
	}
	e.listener, e.server = lis, pgwire.New(pgwire.Config{
		App: n.app, Accounts: n.accounts, CheckUnlocked: checkUnlocked, Metrics: metrics,
		TLS:     &tls.Config{MinVersion: tls.VersionTLS13, GetCertificate: cert.getCertificate},
		Timeout: s.Timeout, MaxConnections: s.MaxConnections, MemoryBytes: int64(s.MemoryMB) << 20, RateLimit: n.settings.RateLimit,
	})
	return nil
}

func (e *sqlEndpoint) Run(ctx context.Context) error { return e.server.Run(ctx, e.listener) }
