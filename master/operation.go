package master

import (
	"context"
	"encoding/json"
	"errors"
	"time"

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
	opImport         = "import edits"
)

// operationTimeout limits an operation, at the caller and at the master that runs it.
const operationTimeout = 10 * time.Second

// An operation is a request from one master to another. It lets an administrator run a command on any
// master.
type operation struct {
	Op     string                `json:"op"`
	Policy api.AutopilotPolicy   `json:"policy,omitzero"`
	Edits  syncserver.Submission `json:"edits,omitzero"`
}

// An operationResult is the response to an operation.
type operationResult struct {
	Health         api.AutopilotState `json:"health,omitzero"`
	ManualFinalize bool               `json:"manual_finalize,omitempty"`
	Index          uint64             `json:"index,omitempty"`     // Raft index of the entry that the operation appended, if any
	Decided        int                `json:"decided,omitempty"`   // imported edits
	InReview       int                `json:"in_review,omitempty"` // those of them that were not simply accepted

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
		r.Index, err = m.membership.logPolicy(ctx, o.Policy)
	case opFinalize:
		r.Index, err = m.finalize(ctx)
	case opManualFinalize:
		r.ManualFinalize, err = hasHoldFile(m.cfg.Dir)
	case opImport:
		r, err = m.leaderHandler.importEdits(ctx, o.Edits)
	default:
		err = &crm.Error{Code: crm.CodeUnavailable, Op: truncateInput(o.Op), Message: "the master's version does not support this operation; upgrade it"}
	}
	return r, err
}

// runOnLeader runs an operation on the leader. If the operation appended a Raft entry, it returns once
// this master has applied that entry.
func (m *Master) runOnLeader(ctx context.Context, o operation) (r operationResult, err error) {
	ctx, cancel := context.WithTimeout(ctx, operationTimeout)
	defer cancel()
	switch id, addr, self := m.raftNode.Leader(); {
	case self:
		r, err = m.runOperation(ctx, o)
	case id == "":
		err = syncserver.NoLeaderError(o.Op)
	default:
		r, err = m.sendOperation(ctx, addr, o)
	}
	if err != nil {
		return r, err
	}
	return r, m.raftNode.WaitIndex(ctx, r.Index)
}

// sendOperation sends an operation to a master and returns its result. Both are sent as JSON.
func (m *Master) sendOperation(ctx context.Context, addr string, o operation) (r operationResult, err error) {
	request, err := json.Marshal(o)
	if err != nil {
		return r, err
	}
	response, err := m.raftNode.Call(ctx, addr, request)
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

// serveOperation returns the response to a request from sendOperation.
func (m *Master) serveOperation(ctx context.Context, request []byte) ([]byte, error) {
	var o operation
	if err := json.Unmarshal(request, &o); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, operationTimeout)
	defer cancel()
	r, err := m.runOperation(ctx, o)
	if e, ok := errors.AsType[*crm.Error](err); ok {
		r = operationResult{Code: e.Code, Item: e.Item, Message: e.Message}
	} else if err != nil {
		r = operationResult{Code: crm.CodeInternal, Message: err.Error()}
	}
	return json.Marshal(r)
}
