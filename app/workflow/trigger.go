package workflow

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	// opsPerEdit is the number of ops after which an edit takes no more events or records.
	opsPerEdit = 100
	// revocationsPerEdit is low, because each one can complete the tasks of maxRecipients approvers.
	revocationsPerEdit = 5
	// cursorSaveDelay is how long a cursor that has only skipped events stays in memory.
	cursorSaveDelay = 5 * time.Second
	// A scan reads up to scanPagesPerEdit pages between checkpoints.
	scanPageSize, scanPagesPerEdit = 50, 200
	// minRepeatInterval is the delay from which a timer that a workflow's edit has set is not part of a loop.
	minRepeatInterval = time.Hour
)

// A trigger adds a workflow's new runs and timers to one edit.
type trigger struct {
	workflow
	app     *app.App // for alerts
	rd      *store.Reader
	req     *crm.Request
	now     time.Time
	changed map[crm.RecordID]bool // the runs that the edit already changes, and the records whose timer it sets
	started map[crm.RecordID]bool // the records on which it starts a run
}

func newTrigger(a *app.App, rd *store.Reader, req *crm.Request, w workflow, now time.Time) *trigger {
	w.requireUnchanged(req)
	return &trigger{workflow: w, app: a, rd: rd, req: req, now: now, changed: map[crm.RecordID]bool{}, started: map[crm.RecordID]bool{}}
}

// An unsavedCursor is a position up to which a workflow had nothing to do, although its saved cursor is behind.
type unsavedCursor struct {
	store.EventPosition
	since time.Time
}

func cursorValues(p store.EventPosition) queue.Values {
	return queue.Values{crm.WorkflowCursorRev: crm.IntegerValue(int64(p.Rev)), crm.WorkflowCursorIndex: crm.IntegerValue(int64(p.Index))}
}

// processEvents handles the events after the workflow's cursor. The same edit advances the cursor, so each event starts at
// most one run.
func (e *Engine) processEvents(t *trigger) error {
	if !t.enabled() {
		return nil
	}
	state, err := readLive(t.rd, crm.EntityWorkflowState, stateID(t.ID))
	if err != nil {
		return err
	}
	p, err := programOf(t.rd.Schema(), t.Record)
	if err != nil {
		return e.disable(t, "it no longer fits the schema: "+err.Error())
	}
	if p.schedule != nil {
		if scan, err := t.rd.Record(crm.EntityQueuedJob, scanID(t.ID)); err != nil {
			return err
		} else if scan == nil || (queue.Job{Record: scan}).State() != api.QueuedWaiting {
			return e.disable(t, "the job that runs its schedule was canceled or has failed")
		}
	}
	saved := store.EventPosition{Rev: crm.Rev(state.Value(crm.WorkflowCursorRev).Int()), Index: uint32(state.Value(crm.WorkflowCursorIndex).Int())}
	cursor := unsavedCursor{saved, t.now}
	if c, ok := e.cursors.Load(t.ID); ok && saved.Before(c.(unsavedCursor).EventPosition) {
		cursor = c.(unsavedCursor)
	}
	entities := []*crm.Entity{p.entity}
	if lines := linesOf(t.rd.Schema(), p.entity); lines != nil && p.hasApproval {
		entities = append(entities, lines)
	}
	users := t.rd.Schema().EntityByID(catalog.User)
	if p.hasApproval {
		entities = append(entities, users)
	}
	page, err := t.rd.Events().WithMoves().Read(cursor.EventPosition, entities, opsPerEdit)
	if errors.Is(err, store.ErrEventsTrimmed) {
		return e.disable(t, "changes left the event log before the workflow processed them")
	} else if err != nil {
		return err
	}
	if p.hasApproval && slices.ContainsFunc(page.Events, func(ev store.Event) bool { return changesAccess(users, ev) }) {
		if err := wakeReassigned(t); err != nil || len(t.req.Ops) > 0 {
			return err // the cursor stays, because more runs may be left
		}
	}
	if err := t.handleEvents(p, &page); err != nil {
		return err
	}
	if len(t.req.Ops) > 0 || page.More || t.now.Sub(cursor.since) >= cursorSaveDelay {
		queue.Update(t.rd, t.req, state, cursorValues(page.Next))
	} else {
		e.cursors.Store(t.ID, unsavedCursor{page.Next, cursor.since})
	}
	return nil
}

// handleEvents handles as many events as fit in the edit, and sets page.Next to the last of them.
func (t *trigger) handleEvents(p *program, page *store.EventPage) (err error) {
	outdated := map[string]*outdatedApproval{} // revoked last, when it is known which runs the events start
	for _, ev := range page.Events {
		a, err := findOutdated(t, p, ev)
		if a != nil {
			outdated[a.Record] = a
		}
		if err == nil && ev.Record.Entity == p.entity.ID {
			err = cmp.Or(t.followRecord(p, ev), t.moveTimer(p, ev), t.startRun(ev))
		}
		if err != nil {
			return err
		}
		if len(t.req.Ops) >= opsPerEdit || len(outdated) == revocationsPerEdit {
			page.Next = ev.EventPosition
			break
		}
	}
	for _, a := range outdated {
		err = cmp.Or(err, a.revoke(t))
	}
	return err
}

// disable disables the workflow, alerts the admins, and adds a failed job so that monitoring notices.
func (e *Engine) disable(t *trigger, reason string) error {
	queue.Update(t.rd, t.req, t.Record, queue.Values{crm.WorkflowDisabled: crm.TextValue(reason)})
	id := t.ID.Derive(fmt.Sprint("disabled ", uint64(t.Stamp.Rev)))
	payload := queue.JSON(runState{Version: t.version()})
	report := queue.Spec{ID: id, Group: t.ID, Kind: kindRun, Payload: payload, Due: t.now}
	t.req.Ops = append(t.req.Ops, refusedRun(report, api.QueuedFailed, "the workflow was disabled because "+reason))
	e.App.AlertDisabled(t.req, fmt.Sprintf("the workflow %s was disabled because %s. Check it, then enable it again", t.name(), reason))
	return nil
}

// versionAt returns the version that was current at a revision.
func (t *trigger) versionAt(rev crm.Rev) (r *crm.Record, n int, err error) {
	r, n = t.Record, t.version()
	for err == nil && n > 1 && r.Cell(crm.WorkflowVersion).Stamp.Rev > rev {
		n--
		r, err = readLive(t.rd, crm.EntityWorkflowVersion, versionID(t.ID, n))
	}
	return r, n, err
}

func (t *trigger) causeOf(ev store.Event) cause {
	c := cause{Depth: int(ev.Depth), Self: ev.Depth > 0 && ev.Actor == actorOf(t.name()), Origin: origin{Rev: ev.Rev, At: ev.At}}
	if _, after, err := t.rd.Events().Change(ev); err == nil { // without the node, the run waits for the whole territory
		c.Origin.Node = after.Stamp.Node
	}
	return c
}

// followRecord saves the latest runs of a record again when it is moved, merged, deleted or erased, which stores them
// with the record. A run that waits for approval also continues, to find its new approvers or to fail.
func (t *trigger) followRecord(p *program, ev store.Event) error {
	moved := ev.From.Territory != ev.To.Territory || ev.Kind != store.EventCreated && ev.Kind != store.EventUpdated
	if !moved && ev.From == ev.To {
		return nil
	}
	r, err := app.Survivor(t.rd, p.entity, ev.Record.ID)
	if r == nil {
		return err
	}
	page, err := queue.Find(t.rd, queue.Filter{Group: t.ID, Subject: ev.Record.ID, LatestFirst: true})
	for _, rec := range page.Records {
		j, v := queue.Job{Record: rec}, queue.Values{crm.JobRecord: crm.TextValue(r.ID.String())}
		wake := j.State() == api.QueuedWaiting && (payloadOf[runState](j).Approval != nil || r.Deleted && r.Erased())
		if wake {
			v[crm.JobTime] = crm.InstantValue(t.now)
		}
		if (moved || wake) && !t.changed[j.ID] {
			t.changed[j.ID] = true
			j.Update(t.rd, t.req, v)
		}
	}
	return err
}

// moveTimer sets the timer of a record whose date has changed, or that has started to meet the condition.
func (t *trigger) moveTimer(p *program, ev store.Event) error {
	if !p.movesTimer(t.rd, ev, t.now) {
		return nil
	}
	r, err := t.rd.Record(ev.Record.Entity, ev.Record.ID)
	if err != nil || ev.Kind == store.EventErased {
		return err
	}
	return t.setTimer(p, r, t.causeOf(ev), p.firesForPastDate(t.rd, r, ev, t.now))
}

func (p *program) movesTimer(rd *store.Reader, ev store.Event, now time.Time) bool {
	if p.Trigger.Type != "date" {
		return false
	}
	if ev.Kind != store.EventUpdated || p.watches(ev) {
		return true
	}
	starts, err := p.meetsCondition(rd, ev, true, now)
	return starts || err != nil // after an error, the timer checks the condition
}

func (p *program) firesForPastDate(rd *store.Reader, r *crm.Record, ev store.Event, now time.Time) bool {
	return !ev.Imported || p.Trigger.Imports && !(isMigration(r, ev) && p.exempts(rd, r, ev.Actor, now))
}

// exempts reports whether the workflow leaves out the actor's migration of r. Anyone who may import can write such a file,
// so only a user who is known to have full access avoids an approval. A reviewer did not write the file.
func (p *program) exempts(rd *store.Reader, r *crm.Record, actor string, now time.Time) bool {
	if !p.hasApproval {
		return true
	}
	scope, err := access.At(rd, actor, 0, now)
	return scope == nil && err == nil && !r.MigrationWasHeld()
}

// isMigration reports whether an event is a change that a migration or a complete archive made to r, or has replaced.
// r may be nil.
func isMigration(r *crm.Record, ev store.Event) bool {
	marks := func(f crm.FieldID) bool { return r.Cell(f) != nil && r.Cell(f).Stamp.Rev >= ev.Rev }
	return ev.Imported && !ev.Versioned && r != nil && (marks(crm.FieldSourceTime) || marks(crm.FieldArchive) || r.Stamp.Loaded())
}

func (t *trigger) startRun(ev store.Event) error {
	version, n, err := t.versionAt(ev.Rev)
	if err != nil {
		return err
	}
	p, err := programOf(t.rd.Schema(), version)
	fires := false
	if err == nil {
		fires, err = p.firesOn(t.rd, ev, t.now)
	}
	if fires || err != nil {
		c := t.causeOf(ev)
		if err == nil && !c.Self {
			t.started[ev.Record.ID] = true
		}
		t.addRun(c, newRun(t.ID, n, queue.IDForEvent(t.ID, ev), ev.Record, t.now), err)
	}
	return nil
}

// addRun adds the op of [cause.start] to the edit, and alerts the admins if the condition could not be evaluated.
func (t *trigger) addRun(c cause, run queue.Spec, conditionErr error) {
	if conditionErr != nil {
		t.app.AlertFailing("the workflow " + t.name() + " could not evaluate its condition. " + retryAdvice)
	}
	t.req.Ops = append(t.req.Ops, c.start(run, conditionErr))
}

const retryAdvice = "Its failed runs show the cause. Correct it, then retry them"

// appliesTo evaluates the trigger's condition. If that fails, such as without an exchange rate, a workflow that starts
// with an approval asks for it.
func (p *program) appliesTo(s scope) (bool, error) {
	holds, err := s.holds(p.condition)
	if err != nil && p.steps[firstStep].Type == "approval" {
		return true, nil
	}
	return holds, err
}

func (p *program) watches(ev store.Event) bool {
	if ev.Kind != store.EventUpdated || len(ev.Fields) == 0 {
		return false
	}
	return p.fields == nil || slices.ContainsFunc(p.fields, func(f crm.FieldID) bool { return f == crm.FieldUpdatedAt || slices.Contains(ev.Fields, f) })
}

// isBookkeeping reports whether a "changed" trigger ignores an update: it follows another record, or it changes
// only who holds the record or what the masters recompute, and the trigger does not name those fields. Approvals see every
// change, so that none can be avoided.
func (p *program) isBookkeeping(ev store.Event) bool {
	if ev.Kind != store.EventUpdated || p.hasApproval {
		return false
	}
	isNews := func(id crm.FieldID) bool {
		f := p.entity.FieldByID(id)
		if f == nil || slices.Contains(p.fields, id) || strings.Contains(p.Trigger.Condition, f.Name) {
			return true
		}
		return f.Name != field.Owner && f.Name != field.Territory && !(f.ReadOnly && ev.Actor == app.ClusterActor)
	}
	return p.Trigger.Type == "changed" && (ev.Relinked || !slices.ContainsFunc(ev.Fields, isNews))
}

// replacesLink reports whether an event changes a link that had a value, as a merge or a move does. A record that only
// gains a link, such as the account of its converted lead, can start to match a condition.
func replacesLink(rd *store.Reader, ev store.Event) (bool, error) {
	before, _, err := rd.Events().Change(ev)
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(ev.Fields, func(id crm.FieldID) bool { return !before.Value(id).Link().IsZero() }), nil
}

// firesOn reports whether an event starts a run.
func (p *program) firesOn(rd *store.Reader, ev store.Event, now time.Time) (bool, error) {
	typ, created, changed := p.Trigger.Type, ev.Kind == store.EventCreated, p.watches(ev)
	relevant := typ == "created" && created || typ == "changed" && changed || typ == "matches" && (created || changed)
	if !relevant || p.isBookkeeping(ev) || ev.Imported && !p.Trigger.Imports {
		return false, nil
	}
	if ev.Relinked && !p.hasApproval {
		if replaced, err := replacesLink(rd, ev); replaced || err != nil {
			return false, err
		}
	}
	if ev.Imported {
		r, err := rd.Record(ev.Record.Entity, ev.Record.ID)
		if err != nil || isMigration(r, ev) && p.exempts(rd, r, ev.Actor, now) {
			return false, err
		}
	}
	return p.meetsCondition(rd, ev, typ == "matches" && changed, now)
}

// meetsCondition evaluates the trigger's condition on the record as an event left it, because a branch that reconnects
// delivers several changes at once. If newly is set, the record must not have met it before the event.
func (p *program) meetsCondition(rd *store.Reader, ev store.Event, newly bool, now time.Time) (bool, error) {
	if p.condition == nil {
		return !newly, nil
	}
	before, after, err := rd.Events().Change(ev)
	if err != nil {
		return false, err
	}
	if newly {
		if matched, err := p.appliesTo(p.scope(rd, before, now)); matched || err != nil {
			return false, err
		}
	}
	s := p.scope(rd, after, now)
	s.was = before
	return p.appliesTo(s)
}
