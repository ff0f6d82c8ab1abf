package httpapi

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/audit/anomaly"
)

// CodeTooMuch means that the user has seen more than he may in an hour.
const CodeTooMuch crm.Code = "too_many_records"

// A guard asks of each answer whether it may leave, and has others told.
type guard struct {
	watch  *anomaly.Watch // nil: nobody watches
	found  *prometheus.CounterVec
	notes  chan crm.Op // for the attention list; see tellOthers
	now    func() time.Time
	record func(time.Time) crm.RecordID
	node   crm.NodeID
	visits visits
}

// maxNotes bounds what waits to be told. What has no room is in the metrics and the witness.
const maxNotes = 256

func (s *Server) newGuard() (*guard, error) {
	g := &guard{watch: s.cfg.Watch, notes: make(chan crm.Op, maxNotes), now: s.now, node: s.cfg.Self,
		record: func(at time.Time) crm.RecordID { return crm.NewRecordID(at, s.cfg.Rand) },
		found:  prometheus.NewCounterVec(prometheus.CounterOpts{Namespace: "tradepost", Name: "insider_findings_total", Help: "People and connectors that saw unusually many records, by what became of it; once an hour each."}, []string{"verdict"})}
	for _, v := range []anomaly.Verdict{anomaly.Alert, anomaly.StepUp, anomaly.Block} {
		g.found.WithLabelValues(v.String())
	}
	return g, s.cfg.Registry.Register(g.found)
}

// pass returns the error of an answer that may not leave.
func (g *guard) pass(l anomaly.Look) error {
	if g.watch == nil {
		return nil
	}
	f := g.watch.See(l)
	if f.New {
		g.found.WithLabelValues(f.Verdict.String()).Inc()
		g.tell(crm.KindAlert, l.Actor, "emergency", crm.RecordID{}, alertCodes[f.Verdict], f.Message)
	}
	switch end := f.Until.Format("15:04 UTC"); f.Verdict {
	case anomaly.StepUp:
		return &crm.Error{Code: app.CodeStepUp, Item: l.Actor, Message: "you have seen unusually many records in this hour: sign in again to go on, or wait until " + end + ", or ask an administrator"}
	case anomaly.Block:
		return &crm.Error{Code: CodeTooMuch, Item: l.Actor, Message: "you have seen more records in this hour than anybody may: go on at " + end + ", or ask an administrator"}
	}
	return nil
}

// codeUnusual is the code of an alert about somebody who is not held up.
const codeUnusual crm.Code = "unusual"

var alertCodes = map[anomaly.Verdict]crm.Code{anomaly.Alert: codeUnusual, anomaly.StepUp: app.CodeStepUp, anomaly.Block: CodeTooMuch}

// tell puts a word on the attention list, soon.
func (g *guard) tell(kind, about, entity string, record crm.RecordID, code crm.Code, message string) {
	now := g.now()
	op := crm.Op{Kind: crm.OpCreate, Entity: crm.EntityAttention, Record: g.record(now), Cells: []crm.Input{
		{Field: crm.AttentionKind, Value: crm.ChoiceValue(kind)}, {Field: crm.AttentionStatus, Value: crm.ChoiceValue("open")},
		{Field: crm.AttentionEntity, Value: crm.TextValue(entity)}, {Field: crm.AttentionCode, Value: crm.TextValue(string(code))},
		{Field: crm.AttentionMessage, Value: crm.TextValue(message)}, {Field: crm.AttentionNode, Value: crm.IntegerValue(int64(g.node))},
		{Field: crm.AttentionActor, Value: crm.TextValue(about)}}}
	if !record.IsZero() {
		op.Cells = slices.Insert(op.Cells, 3, crm.Input{Field: crm.AttentionRecord, Value: crm.TextValue(record.String())})
	}
	select {
	case g.notes <- op:
	default: // the metrics have it
	}
}

// tellOthers writes what is to be told until ctx ends.
func (s *Server) tellOthers(ctx context.Context) {
	for {
		select {
		case op := <-s.guard.notes:
			s.tellOthersOf(ctx, op)
		case <-ctx.Done():
			return
		}
	}
}

func (s *Server) tellOthersOf(ctx context.Context, op crm.Op) {
	_, err := s.cfg.App.Commit(ctx, app.Caller{Actor: app.ClusterActor, Channel: app.System}, crm.Request{Intent: "attention.tell", Ops: []crm.Op{op}})
	if err != nil {
		s.log.Warn("an alert could not be added to the review queue", "error", err)
	}
}

// listWatched answers GET /api/v1/insider.
func (s *Server) listWatched(w http.ResponseWriter, r *http.Request, _ Caller) error {
	if _, err := readParams(r); err != nil {
		return err
	}
	out := api.Items[api.Watched]{Items: []api.Watched{}}
	if s.guard.watch != nil {
		for _, a := range s.guard.watch.Standings(s.now()) {
			out.Items = append(out.Items, api.Watched{Actor: a.Actor, Shown: a.Shown, Exported: a.Exported, Usual: a.Usual, State: a.Verdict.String()})
		}
	}
	return writeJSON(w, http.StatusOK, out)
}

// lift answers POST /api/v1/insider/{actor}/lift: he may see as much again in this hour.
func (s *Server) lift(w http.ResponseWriter, r *http.Request, _ Caller) error {
	who := r.PathValue("actor")
	if s.guard.watch == nil || !s.guard.watch.Lift(who, s.now()) {
		return &crm.Error{Code: crm.CodeNotFound, Item: app.Truncate(who), Message: "this node holds nobody up who is called so; `tradepost insider list` shows whom it does"}
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}
