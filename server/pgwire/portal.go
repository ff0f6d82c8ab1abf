package pgwire

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/sqlquery"
	"github.com/tradepost-crm/tradepost/internal/sqlengine"
)

// A portal is a statement with its parameters and, once it has run, the rows that have not been sent.
type portal struct {
	session   *session
	statement *statement
	params    []sqlengine.Param
	formats   formats

	hasRun bool
	rows   [][]sqlengine.Value
	memory sqlengine.Reservation
}

func (p *portal) release() { p.memory.Release() }

func (c *session) openPortal(s *statement, m *pgproto3.Bind) (*portal, error) {
	remove(c.portals, m.DestinationPortal)
	p := &portal{session: c, statement: s, formats: slices.Clone(m.ResultFormatCodes), memory: sqlengine.Reservation{Pool: &c.server.memory}}
	paramFormats := formats(m.ParameterFormatCodes)
	if len(m.Parameters) != len(s.paramOIDs) || !paramFormats.fits(len(m.Parameters)) || !p.formats.fits(len(s.columns)) {
		return nil, sqlengine.Errorf(stateProtocol, "the statement has %d parameters and %d columns, but got another number of values or formats", len(s.paramOIDs), len(s.columns))
	}
	codec, bytes := c.codec(), s.bytes+len(m.DestinationPortal) // a portal can outlive its statement
	for i, data := range m.Parameters {
		param, err := codec.decode(s.paramOIDs[i], paramFormats.of(i), data)
		if err != nil {
			return nil, err
		}
		p.params, bytes = append(p.params, param), bytes+len(data)
	}
	if err := p.memory.Grow(bytes); err != nil {
		return nil, err
	}
	c.portals[m.DestinationPortal] = p
	return p, nil
}

// execute runs the statement if it has not run yet, and sends up to maxRows rows, or all for 0.
func (p *portal) execute(ctx context.Context, maxRows uint32) error {
	c := p.session
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	c.cancelQuery.Store(&cancel)
	call, err := c.newCall(ctx, app.AuditDenials)
	if err == nil && !p.hasRun {
		err = p.run(ctx, call)
		p.hasRun = err == nil
	}
	if err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	n := len(p.rows)
	if maxRows > 0 {
		n = int(min(int64(n), int64(maxRows)))
	}
	if err := p.send(ctx, call, n); err != nil {
		return err
	}
	switch command := p.statement.Command; {
	case len(p.rows) > 0:
		c.conn.Send(&pgproto3.PortalSuspended{})
	case command == "":
		c.conn.Send(&pgproto3.EmptyQueryResponse{})
	case command == sqlengine.Select:
		c.conn.Send(&pgproto3.CommandComplete{CommandTag: fmt.Append(nil, "SELECT ", n)})
	default:
		c.conn.Send(&pgproto3.CommandComplete{CommandTag: []byte(command)})
	}
	return nil
}

func (p *portal) run(ctx context.Context, call *app.Call) error {
	switch c, s := p.session, p.statement; s.Command {
	case sqlengine.Select:
		return p.runQuery(ctx, call)
	case sqlengine.Begin, sqlengine.Commit, sqlengine.Rollback:
		c.inTransaction = s.Command == sqlengine.Begin
	case sqlengine.Set:
		defer c.settings.report(c.conn)
		return c.settings.set(s.Name, s.Value)
	case sqlengine.Show:
		value, err := c.settings.get(s.Name)
		p.rows = [][]sqlengine.Value{{value}}
		return err
	}
	return nil
}

func (p *portal) runQuery(ctx context.Context, call *app.Call) error {
	c, server := p.session, p.session.server
	if err := server.admit(call); err != nil {
		return err
	}
	defer prometheus.NewTimer(server.cfg.Metrics.duration).ObserveDuration()
	timeout := min(server.cfg.Timeout, cmp.Or(c.settings.timeout, server.cfg.Timeout))
	ctx, stop := context.WithTimeoutCause(ctx, timeout, sqlengine.Errorf(stateCanceled, "the query did not finish within %v; simplify it, or raise the timeout", timeout))
	defer stop()
	select {
	case server.running <- struct{}{}:
		defer func() { <-server.running }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	c.queries++
	return call.WhileAuthorized(ctx, func(ctx context.Context) error {
		result, err := sqlquery.Run(ctx, call, c.query(p.statement, p.params), &p.memory)
		if err != nil {
			return err
		}
		if !slices.Equal(result.Columns, p.statement.columns) {
			return sqlengine.Errorf(sqlengine.StateUnsupported, "the columns of the prepared statement have changed; prepare it again")
		}
		if p.rows = result.Rows; !call.Freshness.Connected {
			c.conn.Send(offlineNotice(call.Freshness.AsOf))
		}
		return nil
	})
}

func offlineNotice(asOf time.Time) *pgproto3.NoticeResponse {
	text := "this node is offline, so the result may lack changes made at other nodes"
	if !asOf.IsZero() {
		text += " since " + asOf.UTC().Format(time.RFC3339)
	}
	return &pgproto3.NoticeResponse{Severity: "NOTICE", SeverityUnlocalized: "NOTICE", Code: "00000", Message: text}
}

// chunkBytes is how much of a result is sent between checks of the client's access.
const chunkBytes = 256 << 10

// send sends the next n rows.
func (p *portal) send(ctx context.Context, call *app.Call, n int) (err error) {
	conn, codec, buffered := p.session.conn, p.session.codec(), 0
	m := &pgproto3.DataRow{Values: make([][]byte, len(p.statement.columns))}
	for range n {
		for i, v := range p.rows[0] {
			if m.Values[i], err = codec.encode(p.statement.columns[i].Type, p.formats.of(i), v); err != nil {
				return err
			}
			buffered += 4 + len(m.Values[i])
		}
		conn.Send(m)
		if p.rows = p.rows[1:]; buffered >= chunkBytes {
			if err := cmp.Or(conn.flush(), context.Cause(ctx), call.CheckAccess()); err != nil {
				return err
			}
			buffered = 0
		}
	}
	return nil
}
