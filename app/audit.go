package app

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/audit/anomaly"
)

// The kinds of audit entries. An entry without a kind is routine, and lists of the log omit it.
const (
	KindRead    = "look"
	KindEdit    = "edit"
	KindExport  = "export"
	KindReveal  = "reveal"
	KindSession = "session"
	KindAction  = "act"
)

// An AuditPolicy says how the calls of an operation are logged. Edits are also logged by
// [App.Write], before they are committed.
type AuditPolicy int

// The policies. The zero value is not valid.
const (
	// AuditDenials is for operations that disclose no records. Only denied calls are logged.
	AuditDenials AuditPolicy = iota + 1
	// AuditRead logs the call and the records that it disclosed. The entry is accepted before the
	// result leaves, and is durable within a second.
	AuditRead
	// AuditEdit is AuditRead for an operation whose only effects are edits.
	AuditEdit
	// AuditSignIn is AuditRead for an operation that identifies the caller itself.
	AuditSignIn
	// AuditAction makes the entry durable before the operation starts.
	AuditAction
	// AuditSession is AuditAction for an operation on a session.
	AuditSession
	// AuditExport is AuditAction for an operation that hands out a file.
	AuditExport
)

var auditKinds = [...]string{AuditDenials: KindRead, AuditRead: KindRead, AuditEdit: KindEdit, AuditSignIn: KindSession, AuditAction: KindAction, AuditSession: KindSession, AuditExport: KindExport}

// An Operation describes a call for the audit log.
type Operation struct {
	Policy  AuditPolicy
	Way     string       // the route or command
	Action  string       // such as "list"
	Request string       // id of the request
	Entity  string       // that the caller named; may be ""
	Record  crm.RecordID // that the caller named; may be zero
}

// A trail is the audit entry of a call in progress.
type trail struct {
	policy  AuditPolicy // 0: nothing is logged
	entry   audit.Entry
	written bool // the entry is durable already
	logged  int  // how many of its records are
	routine bool
	edited  bool // the call has committed an edit
}

// Begin starts the audit entry of the call.
func (c *Call) Begin(op Operation, at time.Time) {
	if c.App.cfg.Audit == nil {
		return
	}
	c.trail = trail{policy: op.Policy, entry: audit.Entry{Time: at, Kind: auditKinds[op.Policy], Action: op.Action, Way: op.Way, Request: op.Request, Entity: Truncate(op.Entity), Reason: Truncate(c.Reason)}}
	if !op.Record.IsZero() {
		c.Disclose(op.Record)
	}
}

// Identify sets the authenticated caller. If the policy asks for it, the audit entry is durable
// when Identify returns nil; otherwise the operation must not start.
func (c *Call) Identify(who Caller) error {
	c.Caller = who
	if c.trail.policy < AuditAction {
		return nil
	}
	return c.writeAhead()
}

// SignedIn makes it durable that the caller has authenticated as actor. Call it before handing out
// the session.
func (c *Call) SignedIn(actor string) error {
	c.Actor = actor
	return c.writeAhead()
}

// Revealing makes it durable that the caller is about to see an encrypted field, and why. It
// fails if the node has no audit log.
func (c *Call) Revealing(field, reason string) error {
	if c.trail.policy == 0 {
		return &crm.Error{Code: audit.CodeUnavailable, Op: "reveal", Message: "this node has no audit log, so it reveals nothing"}
	}
	e := &c.trail.entry
	e.Kind, e.Action, e.Reason = KindReveal, "reveal."+field, reason
	return c.writeAhead()
}

// Exporting makes it durable that the records are about to leave in a file. It fails if the caller
// has exported too many.
func (c *Call) Exporting(records []*crm.Record) error {
	t := &c.trail
	if t.policy == 0 {
		return nil
	}
	t.entry.Records = make([]crm.RecordID, len(records))
	for i, rec := range records {
		t.entry.Records[i] = rec.ID
	}
	t.written, t.logged = true, len(records)
	e := c.entry()
	blocked := c.limit(&e, true)
	return cmp.Or(c.App.cfg.Audit.Write(e), blocked)
}

func (c *Call) writeAhead() error {
	t := &c.trail
	if t.policy == 0 {
		return nil
	}
	t.written, t.logged = true, len(t.entry.Records)
	return c.App.cfg.Audit.Write(c.entry())
}

// Routine marks a call that the web app makes by itself all the time. It is logged without a kind.
func (c *Call) Routine() { c.trail.routine = true }

// Unlogged drops the audit entry of a call that does nothing and shows nothing.
func (c *Call) Unlogged() { c.trail = trail{} }

// recentIDs is how far back Disclose looks for a repeated id. It catches the owner that appears
// beside every record of a list, without the cost of a set.
const recentIDs = 16

// Disclose notes for the audit log that the result of the call shows a record, and returns the
// record's id as text.
func (c *Call) Disclose(id crm.RecordID) string {
	c.disclose(id)
	return id.String()
}

// DiscloseText is Disclose for an id that is already text.
func (c *Call) DiscloseText(text string) {
	if id, err := crm.ParseRecordID(text); err == nil {
		c.disclose(id)
	}
}

func (c *Call) disclose(id crm.RecordID) {
	ids := c.trail.entry.Records
	if c.trail.policy == 0 || len(ids) > 0 && ids[0] == id || slices.Contains(ids[max(0, len(ids)-recentIDs):], id) {
		return
	}
	c.trail.entry.Records = append(ids, id)
}

// Finish logs the call with the records that it disclosed. outcome is the code of its error, ""
// for success. If Finish returns an error, the result must not leave: the log has failed, or the
// caller has read too many records.
func (c *Call) Finish(outcome crm.Code) error {
	t := &c.trail
	denied := outcome == crm.CodeUnauthorized || outcome == crm.CodeForbidden
	if t.policy == 0 || t.policy == AuditDenials && !denied || t.written && outcome == "" && t.logged == len(t.entry.Records) {
		return nil
	}
	e := c.entry()
	e.Outcome = string(outcome)
	if anonymous := c.Actor == "" || outcome == crm.CodeUnauthorized; anonymous && !c.App.anonymous.admit(&e, c.Address) {
		return nil
	}
	if outcome != "" {
		return c.App.cfg.Audit.Add(e)
	}
	switch {
	case t.routine || t.edited: // the edit has an entry of its own
		e.Kind = ""
	case len(e.Records) > 0 && (t.policy == AuditEdit || t.policy == AuditAction): // a dry run or a replay only shows records
		e.Kind = KindRead
	case t.policy == AuditEdit || t.policy == AuditRead && len(e.Records) == 0 && e.Entity == "":
		e.Kind = ""
	}
	var blocked error
	if !t.written {
		blocked = c.limit(&e, false)
	}
	return cmp.Or(c.App.cfg.Audit.Add(e), blocked)
}

func (c *Call) entry() audit.Entry {
	e := c.trail.entry
	e.Actor = c.Actor
	if c.Emergency != nil {
		e.Reason = strings.TrimSpace("emergency " + c.Emergency.ID.String() + " " + e.Reason)
	}
	return e
}

// CodeTooMuch means that the user has read more records in this hour than the node allows.
const CodeTooMuch crm.Code = "too_many_records"

// codeUnusual is the code of an alert about a user who reads unusually much but is not blocked.
const codeUnusual crm.Code = "unusual"

var alertCodes = map[anomaly.Verdict]crm.Code{anomaly.Alert: codeUnusual, anomaly.StepUp: CodeStepUp, anomaly.Block: CodeTooMuch}

// limit counts the records of an entry against the caller's hourly limit. If they may not leave,
// it changes the entry to say so and returns the error.
func (c *Call) limit(e *audit.Entry, export bool) error {
	err := c.App.watch(anomaly.Look{Actor: c.Actor, At: e.Time, Addr: c.Address, Proved: c.AuthenticatedAt, Export: export, Records: e.Records})
	c.App.metrics.disclosed(c.Actor, len(e.Records), export, err != nil)
	if err != nil {
		e.Kind, e.Outcome, e.Records = c.trail.entry.Kind, string(crm.CodeOf(err)), nil
	}
	return err
}

func (a *App) watch(l anomaly.Look) error {
	if a.cfg.Watch == nil {
		return nil
	}
	f := a.cfg.Watch.See(l)
	if f.New {
		a.metrics.findings.WithLabelValues(f.Verdict.String()).Inc()
		a.alert(crm.KindAlert, l.Actor, "emergency", crm.RecordID{}, alertCodes[f.Verdict], f.Message)
	}
	switch end := f.Until.Format("15:04 UTC"); f.Verdict {
	case anomaly.StepUp:
		return &crm.Error{Code: CodeStepUp, Item: l.Actor, Message: "you have seen unusually many records in this hour: sign in again to go on, or wait until " + end + ", or ask an administrator"}
	case anomaly.Block:
		return &crm.Error{Code: CodeTooMuch, Item: l.Actor, Message: "you have seen more records in this hour than anybody may: go on at " + end + ", or ask an administrator"}
	}
	return nil
}

// Limits on the audit entries that unauthenticated callers cause in one minute.
const (
	maxAnonymous = 100 // entries for one request each
	maxAddresses = 100 // addresses that are counted separately after that
)

// An anonymousCounter keeps a flood of unauthenticated requests from filling the disk.
type anonymousCounter struct {
	mu     sync.Mutex
	minute time.Time
	all    int
	from   map[string]int // by address; "" for those beyond maxAddresses
}

// admit reports whether to log e, a request from addr. After the first hundred in a minute, an
// address gets an entry whenever its count has doubled, with the count in Rows. So no count has to
// be written later.
func (s *anonymousCounter) admit(e *audit.Entry, addr string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now := e.Time.Truncate(time.Minute); !now.Equal(s.minute) {
		s.minute, s.all, s.from = now, 0, map[string]int{}
	}
	if _, known := s.from[addr]; !known && len(s.from) >= maxAddresses {
		addr = ""
	}
	s.all++
	s.from[addr]++
	e.Reason = "from " + addr
	if addr == "" {
		e.Reason = "from many addresses"
	}
	if s.all <= maxAnonymous {
		return true
	}
	e.Rows = s.from[addr]
	return e.Rows&(e.Rows-1) == 0
}
