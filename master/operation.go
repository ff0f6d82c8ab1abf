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

// Operation names. They are sent between masters, so never change them.
const (
	opHealth         = "ask for health"
	opPolicy         = "set autopilot"
	opFinalize       = "finalize upgrade"
	opManualFinalize = "ask for hold"
)

// maxOperationSize is the maximum size of an operation or its result, in bytes of JSON.
const maxOperationSize = 256 << 10

// An operation is a request from one master to another. It lets an administrator run a command on any
// master.
type operation struct {
	Op     string              `json:"op"`
	Policy api.AutopilotPolicy `json:"policy,omitzero"`
}

// An operationResult is the response to an operation.
type operationResult struct {
	Health         api.AutopilotState `json:"health,omitzero"`
	ManualFinalize bool               `json:"manual_finalize,omitempty"`
	Index          uint64             `json:"index,omitempty"` // Raft index of the entry that the operation appended, if any

	Code    crm.Code `json:"code,omitempty"`
	Item    string   `json:"item,omitempty"`
	Message string   `json:"message,omitempty"`
}

// runOperation runs an operation on this master.
func (m *Master) runOperation(ctx context.Context, o operation) (r operationResult, err error) {
	if !m.opened.Load() {
		return r, &crm.Error{Code: crm.CodeUnavailable, Op: o.Op, Message: "the master is starting; try again"}
	}
	switch o.Op {
	case opHealth:
		r.Health, err = m.LocalHealth(ctx)
	case opPolicy:
		r.Index, err = m.logPolicy(ctx, o.Policy)
	case opFinalize:
		r.Index, err = m.finalize(ctx)
	case opManualFinalize:
		r.ManualFinalize, err = hasHoldFile(m.cfg.Dir)
	default:
		err = &crm.Error{Code: crm.CodeUnavailable, Op: truncateInput(o.Op), Message: "the master's version does not support this operation; upgrade it"}
	}
	return r, err
}

// runOnLeader runs an operation on the leader. If the operation appended a Raft entry, it returns once
// this master has applied that entry.
func (m *Master) runOnLeader(ctx context.Context, o operation) (r operationResult, err error) {
	ctx, cancel := context.WithTimeout(ctx, rpcTimeout)
	defer cancel()
	switch id, addr, self := m.raftNode.leader(); {
	case self:
		r, err = m.runOperation(ctx, o)
	case id == "":
		err = syncserver.NoLeaderError(o.Op)
	default:
		r, err = m.raftNode.stream.sendOperation(ctx, addr, o)
	}
	if err != nil {
		return r, err
	}
	return r, m.raftNode.waitIndex(ctx, r.Index)
}

// sendOperation sends an operation to a master and returns its result. Both are JSON with a 4-byte length
// prefix.
func (s *stream) sendOperation(ctx context.Context, addr string, o operation) (r operationResult, err error) {
	response, err := s.exchange(ctx, addr, connOperation, maxOperationSize, func(c net.Conn) error { return writeJSON(c, o) })
	if err == nil {
		err = json.Unmarshal(response, &r)
	}
	switch {
	case err != nil:
		return r, &crm.Error{Code: crm.CodeUnavailable, Op: o.Op, Item: addr, Message: "the master did not respond; try again", Err: err}
	case r.Code != "":
		return r, &crm.Error{Code: r.Code, Op: o.Op, Item: r.Item, Message: r.Message}
	}
	return r, nil
}

// handleOperation reads a request from sendOperation and responds to it.
func (s *stream) handleOperation(c *trackedConn) error {
	b, err := readLengthPrefixed(c, maxOperationSize)
	if err != nil {
		return err
	}
	var o operation
	if err := json.Unmarshal(b, &o); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(s.ctx, rpcTimeout)
	defer cancel()
	r, err := s.streamHooks.runOperation(ctx, o)
	if e, ok := errors.AsType[*crm.Error](err); ok {
		r = operationResult{Code: e.Code, Item: e.Item, Message: e.Message}
	} else if err != nil {
		r = operationResult{Code: crm.CodeInternal, Message: err.Error()}
	}
	return writeJSON(c, r)
}

func writeJSON(c net.Conn, v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return writeLengthPrefixed(c, b)
}
