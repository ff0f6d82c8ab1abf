package master

import (
	"context"
	"encoding/json"
	"errors"
	"net"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// The operations. They travel between masters: never rename.
const (
	opHealth   = "ask for health"
	opPolicy   = "set autopilot"
	opFinalize = "finalize upgrade"
	opHolds    = "ask for hold"
)

// maxOperation bounds an operation and its result, in bytes of JSON.
const maxOperation = 256 << 10

// An operation is what one master asks of another, so that an admin may turn to any of them.
type operation struct {
	Op     string              `json:"op"`
	Policy api.AutopilotPolicy `json:"policy,omitzero"`
}

// An operated is the result of an operation.
type operated struct {
	Health api.AutopilotState `json:"health,omitzero"`
	Holds  bool               `json:"holds,omitempty"`
	Index  uint64             `json:"index,omitempty"` // raft index of what was logged

	Code    crm.Code `json:"code,omitempty"`
	Item    string   `json:"item,omitempty"`
	Message string   `json:"message,omitempty"`
}

// operate does an operation here.
func (m *Master) operate(ctx context.Context, o operation) (r operated, err error) {
	if !m.opened.Load() {
		return r, &crm.Error{Code: crm.CodeUnavailable, Op: o.Op, Message: "the master is starting; try again"}
	}
	switch o.Op {
	case opHealth:
		r.Health, err = m.OwnHealth(ctx)
	case opPolicy:
		r.Index, err = m.logPolicy(ctx, o.Policy)
	case opFinalize:
		r.Index, err = m.finalize(ctx)
	case opHolds:
		r.Holds, err = holds(m.cfg.Dir)
	default:
		err = &crm.Error{Code: crm.CodeUnavailable, Op: clip(o.Op), Message: "the master's program is too old for it: upgrade it"}
	}
	return r, err
}

// atLeader has the leader do an operation, and returns once what that has logged shows here.
func (m *Master) atLeader(ctx context.Context, o operation) (r operated, err error) {
	ctx, cancel := context.WithTimeout(ctx, rpcTimeout)
	defer cancel()
	switch id, addr, self := m.ledger.leader(); {
	case self:
		r, err = m.operate(ctx, o)
	case id == "":
		err = syncserver.NoLeader(o.Op)
	default:
		r, err = m.ledger.stream.sendOperation(ctx, addr, o)
	}
	if err != nil {
		return r, err
	}
	return r, m.ledger.waitIndex(ctx, r.Index)
}

// sendOperation carries an operation to a master and its result back, each as size 4 ‖ JSON.
func (s *stream) sendOperation(ctx context.Context, to string, o operation) (r operated, err error) {
	heard, err := s.exchange(ctx, to, connOperation, maxOperation, func(c net.Conn) error { return writeJSON(c, o) })
	if err == nil {
		err = json.Unmarshal(heard, &r)
	}
	switch {
	case err != nil:
		return r, &crm.Error{Code: crm.CodeUnavailable, Op: o.Op, Item: to, Message: "that master did not answer; try again", Err: err}
	case r.Code != "":
		return r, &crm.Error{Code: r.Code, Op: o.Op, Item: r.Item, Message: r.Message}
	}
	return r, nil
}

// takeOperation reads what sendOperation wrote and answers it.
func (s *stream) takeOperation(ctx context.Context, c *tracked) error {
	if err := bound(ctx, c); err != nil {
		return err
	}
	b, err := readSized(c, maxOperation)
	if err != nil {
		return err
	}
	var o operation
	if err := json.Unmarshal(b, &o); err != nil {
		return err
	}
	r, err := s.calls.operate(ctx, o)
	if e, ok := errors.AsType[*crm.Error](err); ok {
		r = operated{Code: e.Code, Item: e.Item, Message: e.Message}
	} else if err != nil {
		r = operated{Code: crm.CodeInternal, Message: err.Error()}
	}
	return writeJSON(c, r)
}

func writeJSON(c net.Conn, v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return writeSized(c, b)
}
