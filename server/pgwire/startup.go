package pgwire

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"io"
	"net"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/sqlengine"
)

// start takes a new connection to the point where it is ready for a query.
func (c *session) start(ctx context.Context) error {
	cfg, random := &c.server.cfg, make([]byte, 12)
	if _, err := io.ReadFull(cfg.App.Env().Rand, random); err != nil {
		return err
	}
	c.key.SecretKey, c.id = random[:4], hex.EncodeToString(random[4:])
	startup, err := c.handshake()
	if err != nil {
		return err
	}
	if startup.ProtocolVersion != pgproto3.ProtocolVersion30 {
		c.conn.Send(&pgproto3.NegotiateProtocolVersion{NewestMinorProtocol: pgproto3.ProtocolVersion30}) // libpq expects the whole version
	}
	c.conn.Send(&pgproto3.AuthenticationCleartextPassword{}) // nodes store only a hash of the key, which rules out SCRAM
	m, err := c.conn.receive(handshakeTimeout)
	password, ok := m.(*pgproto3.PasswordMessage)
	if !ok {
		return cmp.Or(err, errDisconnected)
	}
	hash := auth.HashBearer(password.Password)
	c.credentials = credentials{user: startup.Parameters["user"], keyHash: hex.EncodeToString(hash[:])}
	c.credentials.address, _, _ = net.SplitHostPort(c.conn.socket.RemoteAddr().String()) // no allowed range contains ""
	if _, err := c.newCall(ctx, app.AuditSignIn); err != nil {
		return err
	}
	if c.settings, err = newSettings(startup.Parameters); err != nil {
		return err
	}
	if err := c.server.register(c); err != nil {
		return err
	}
	c.conn.Send(&pgproto3.AuthenticationOk{})
	c.conn.Send(&c.key)
	c.settings.report(c.conn)
	c.ready()
	return nil
}

// handshake switches to TLS and returns the startup message. It serves a request to cancel a query without TLS,
// because that is how most clients send it.
func (c *session) handshake() (*pgproto3.StartupMessage, error) {
	err := c.conn.socket.SetDeadline(time.Now().Add(handshakeTimeout))
	for secure := false; err == nil; {
		var m pgproto3.FrontendMessage
		m, err = c.conn.ReceiveStartupMessage()
		switch m := m.(type) {
		case *pgproto3.GSSEncRequest:
			_, err = io.WriteString(c.conn.socket, "N")
		case *pgproto3.SSLRequest:
			if secure {
				return nil, errDisconnected
			}
			_, err = io.WriteString(c.conn.socket, "S")
			c.conn, secure = newConn(tls.Server(c.conn.socket, c.server.cfg.TLS)), true // drops any buffered plaintext
		case *pgproto3.CancelRequest:
			c.server.cancel(m)
			return nil, errDisconnected
		case *pgproto3.StartupMessage:
			if !secure {
				return nil, sqlengine.Errorf(stateTLSRequired, "the SQL endpoint requires TLS; connect with sslmode=verify-full")
			}
			return m, nil
		}
	}
	return nil, errDisconnected
}

// credentials are what a client presented when it connected.
type credentials struct{ user, keyHash, address string }

// check returns an error unless the credentials give access to records now. The actor may be set even then.
func (c credentials) check(ctx context.Context, cfg *Config) (actor string, err error) {
	actor, _, err = cfg.Accounts.AuthenticateServiceAccount(ctx, c.keyHash, c.address)
	if refusal, ok := errors.AsType[*auth.Error](err); ok {
		return actor, &crm.Error{Code: crm.CodeUnauthorized, Message: refusal.Msg}
	}
	if err != nil {
		return actor, err
	}
	if _, name, ok := strings.Cut(actor, ":"); !ok || name != c.user {
		return actor, &crm.Error{Code: crm.CodeUnauthorized, Message: "invalid credentials; use the name of a service account as the user, and its API key as the password"}
	}
	if cfg.CheckUnlocked != nil {
		err = cfg.CheckUnlocked()
	}
	return actor, cmp.Or(err, cfg.App.CheckAccess(ctx, actor))
}

// newCall checks the session's credentials, logs the outcome according to policy, and returns a Call for them.
func (c *session) newCall(ctx context.Context, policy app.AuditPolicy) (*app.Call, error) {
	cfg := &c.server.cfg
	actor, err := c.credentials.check(ctx, cfg)
	call := &app.Call{App: cfg.App, Caller: app.Caller{Actor: actor, Channel: app.SQL}, Address: c.credentials.address, Consistency: app.Local}
	call.Recheck = func() error {
		_, err := c.credentials.check(ctx, cfg)
		return err
	}
	call.BeginAudit(app.Operation{Policy: policy, Route: string(app.SQL), Action: "sql_authenticate", Request: c.requestID()}, cfg.App.Now())
	var outcome crm.Code
	if err != nil {
		outcome = app.ErrorOf(err).Code
	}
	return call, cmp.Or(err, call.FinishAudit(outcome))
}
