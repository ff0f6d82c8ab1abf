package pgwire

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"sync/atomic"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/sqlquery"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/sqlengine"
)

// A session is the state of one connection. Other goroutines use only key and cancelQuery.
type session struct {
	server      *Server
	conn        conn
	id          string
	credentials credentials
	settings    settings
	key         pgproto3.BackendKeyData
	cancelQuery atomic.Pointer[context.CancelCauseFunc]

	statements    map[string]*statement
	portals       map[string]*portal
	inTransaction bool // its only effect is to keep portals open
	queries       int
}

// A statement is a prepared statement. It is compiled again for each execution, under the permissions of that time.
type statement struct {
	sqlengine.Statement // zero for an empty statement
	paramOIDs           []uint32
	columns             []sqlengine.Column
	bytes               int // estimated size
	memory              sqlengine.Reservation
}

// Estimates of the memory that statements and portals keep.
const (
	bytesPerObject    = 1024
	bytesPerValue     = 64
	bytesPerCharacter = 64 // of SQL, for its syntax tree
)

func (c *session) requestID() string { return "sql-" + c.id + "-" + strconv.Itoa(c.queries) }

func (c *session) codec() codec { return codec{pgtype.NewMap(), c.settings.zone} }

// serve handles messages until the connection ends or its credentials are no longer valid.
func (c *session) serve(ctx context.Context) error {
	for failed := false; ; {
		m, err := c.conn.receive(idleTimeout)
		if err != nil {
			return err
		}
		if !failed { // after an error, messages are skipped until Sync
			err = c.handle(ctx, m)
		}
		if errors.Is(err, errDisconnected) || err != nil && crm.CodeOf(err) == crm.CodeUnauthorized {
			return err
		}
		if err != nil {
			failed = true
			c.conn.Send(c.errorResponse("ERROR", err))
		}
		switch m.(type) {
		case *pgproto3.Terminate:
			return errDisconnected
		case *pgproto3.Sync, *pgproto3.Query, *pgproto3.FunctionCall:
			failed = false
			c.ready()
		}
	}
}

func (c *session) handle(ctx context.Context, m pgproto3.FrontendMessage) error {
	switch m := m.(type) {
	case *pgproto3.Query:
		return c.simpleQuery(ctx, m.String)
	case *pgproto3.Parse:
		return c.parse(ctx, m)
	case *pgproto3.Bind:
		return c.bind(m)
	case *pgproto3.Describe:
		return c.describe(m)
	case *pgproto3.Execute:
		p := c.portals[m.Portal]
		if p == nil {
			return noPortal(m.Portal)
		}
		return p.execute(ctx, m.MaxRows)
	case *pgproto3.Close:
		if m.ObjectType == 'S' {
			remove(c.statements, m.Name)
		} else {
			remove(c.portals, m.Name)
		}
		c.conn.Send(&pgproto3.CloseComplete{})
	case *pgproto3.Sync, *pgproto3.Flush, *pgproto3.Terminate:
	default:
		return sqlengine.Errorf(stateProtocol, "this kind of message is not supported")
	}
	return nil
}

func noPortal(name string) error {
	return sqlengine.Errorf(stateNoPortal, "the portal %.60q does not exist; a portal is closed when its transaction ends", name)
}

func noStatement(name string) error {
	return sqlengine.Errorf(stateNoStatement, "the prepared statement %.60q does not exist", name)
}

func (c *session) ready() {
	status := byte('T')
	if !c.inTransaction {
		status = 'I'
		removeAll(c.portals)
	}
	c.conn.Send(&pgproto3.ReadyForQuery{TxStatus: status})
}

func (c *session) close() {
	removeAll(c.portals)
	removeAll(c.statements)
	c.server.unregister(c)
}

type releaser interface{ release() }

func (s *statement) release() { s.memory.Release() }

func remove[T releaser](objects map[string]T, name string) {
	if o, ok := objects[name]; ok {
		o.release()
		delete(objects, name)
	}
}

func removeAll[T releaser](objects map[string]T) {
	for name := range objects {
		remove(objects, name)
	}
}

func (c *session) simpleQuery(ctx context.Context, text string) error {
	statements, err := sqlengine.Parse(text)
	if err != nil {
		return err
	}
	if len(statements) == 0 {
		c.conn.Send(&pgproto3.EmptyQueryResponse{})
	}
	for _, parsed := range statements {
		s := &statement{Statement: parsed}
		if err := c.inferTypes(ctx, s); err != nil {
			return err
		}
		p, err := c.openPortal(s, &pgproto3.Bind{})
		if err != nil {
			return err
		}
		if s.columns != nil {
			c.conn.Send(rowDescription(s.columns, nil))
		}
		if err := errors.Join(p.execute(ctx, 0), c.conn.flush()); err != nil {
			return err
		}
	}
	return nil
}

func (c *session) parse(ctx context.Context, m *pgproto3.Parse) error {
	remove(c.statements, m.Name)
	s := &statement{paramOIDs: slices.Clone(m.ParameterOIDs), memory: sqlengine.Reservation{Pool: &c.server.memory}}
	switch statements, err := sqlengine.Parse(m.Query); {
	case err != nil:
		return err
	case len(statements) > 1:
		return sqlengine.Errorf(stateProtocol, "a prepared statement must contain one command")
	case len(statements) == 1:
		s.Statement = statements[0]
	}
	if err := c.inferTypes(ctx, s); err != nil {
		return err
	}
	s.bytes = bytesPerObject + len(m.Name) + bytesPerCharacter*len(m.Query) + bytesPerValue*(len(s.columns)+len(s.paramOIDs))
	if err := s.memory.Grow(s.bytes); err != nil {
		return err
	}
	c.statements[m.Name] = s
	c.conn.Send(&pgproto3.ParseComplete{})
	return nil
}

// inferTypes sets the columns of a statement, and the types of the parameters that the client has left open.
func (c *session) inferTypes(ctx context.Context, s *statement) error {
	if s.Command != sqlengine.Select {
		if s.paramOIDs = nil; s.Command == sqlengine.Show {
			s.columns = []sqlengine.Column{{Name: s.Name, Type: sqlengine.Text}}
		}
		return nil
	}
	call, err := c.newCall(ctx, app.AuditDenials)
	if err != nil {
		return err
	}
	if err := c.server.admit(call); err != nil {
		return err
	}
	params := make([]sqlengine.Param, len(s.paramOIDs))
	for i, oid := range s.paramOIDs {
		if params[i].Type, err = paramType(oid); err != nil {
			return err
		}
	}
	plan, err := sqlquery.Describe(ctx, call, c.query(s, params))
	if err != nil {
		return err
	}
	s.columns, s.paramOIDs = plan.Columns, append(s.paramOIDs, make([]uint32, len(plan.Params)-len(params))...)
	for i, p := range plan.Params {
		if s.paramOIDs[i] == 0 {
			s.paramOIDs[i] = wireTypes[p.Type].oid
		}
	}
	return nil
}

func (c *session) query(s *statement, params []sqlengine.Param) sqlquery.Query {
	return sqlquery.Query{Statement: s.Statement, Params: params, RequestID: c.requestID(),
		Env: sqlengine.Env{User: c.credentials.user, Now: c.server.cfg.App.Now(), Zone: c.settings.zone}}
}

func (c *session) bind(m *pgproto3.Bind) error {
	s := c.statements[m.PreparedStatement]
	if s == nil {
		return noStatement(m.PreparedStatement)
	}
	_, err := c.openPortal(s, m)
	if err == nil {
		c.conn.Send(&pgproto3.BindComplete{})
	}
	return err
}

func (c *session) describe(m *pgproto3.Describe) error {
	switch s, p := c.statements[m.Name], c.portals[m.Name]; {
	case m.ObjectType == 'S' && s == nil:
		return noStatement(m.Name)
	case m.ObjectType == 'S':
		c.conn.Send(&pgproto3.ParameterDescription{ParameterOIDs: s.paramOIDs})
		c.conn.Send(rowDescription(s.columns, nil))
	case p == nil:
		return noPortal(m.Name)
	default:
		c.conn.Send(rowDescription(p.statement.columns, p.formats))
	}
	return nil
}
