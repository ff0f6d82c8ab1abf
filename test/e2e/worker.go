package e2e

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// contactsPerWorker is the number of contacts that each worker edits in rotation.
const contactsPerWorker = 8

// A Worker makes edits one at a time on a target and tracks whether each was applied. It learns that from
// the response or, if a kill lost the response, by reading from the node after it restarts.
//
// On a replica a read is enough: after a restart the replica shows what its journal holds, and requests to
// the dead process cannot arrive later. On a master, the edit may still be in flight to the leader.
// However, a master starts a new incarnation after a restart or a lost response, and once that incarnation
// has committed an edit, edits from older ones are rejected. So a worker on a master first commits an edit
// without effect, called the fence, and only then reads. The fence adds zero to a counter. Setting a field
// instead could conflict with a fence from before the restart that the master has not received yet.
type Worker struct {
	tally      *Tally
	target     *Target
	client     *client.Client
	account    string
	contacts   []string
	generation int // the target's generation when the worker last read from it

	acked             int      // edits that were acknowledged
	appliedWithoutAck int      // edits that were applied although the response was lost
	retried           int      // edits that were not applied and were retried
	violations        []string // invariant violations that the worker observed
}

// newWorker creates a worker with its own account and contacts.
func newWorker(ctx context.Context, target *Target, conn *client.Client, name, territory string) (*Worker, error) {
	w := &Worker{tally: NewTally(name, contactsPerWorker), target: target, client: conn, account: newID(), generation: target.Generation()}
	ops := []crm.OpJSON{{Op: "create", Entity: "account", Record: w.account, Fields: jsonFields("name", name, "territory", territory)}}
	for i := range contactsPerWorker {
		id := newID()
		w.contacts = append(w.contacts, id)
		fields := jsonFields("last_name", fmt.Sprintf("%s %d", name, i), "account", w.account)
		ops = append(ops, crm.OpJSON{Op: "create", Entity: "contact", Record: id, Fields: fields})
	}
	_, err := conn.Records().Mutate(ctx, api.MutationRequest{Intent: "worker.setup", Ops: ops}, client.Wait(20*time.Second))
	return w, err
}

func newID() string { return crm.NewRecordID(time.Now(), rand.Reader).String() }

// jsonFields builds a map of JSON fields from alternating names and values.
func jsonFields(pairs ...any) map[string]json.RawMessage {
	out := map[string]json.RawMessage{}
	for i := 0; i < len(pairs); i += 2 {
		b, err := json.Marshal(pairs[i+1])
		if err != nil {
			panic("e2e: cannot encode field as JSON: " + err.Error())
		}
		out[pairs[i].(string)] = b
	}
	return out
}

// work makes edits as the pacer allows, until none are left or ctx is done. If it returns nil, the outcome
// of every edit is known. It stops at the first violation, because later results would be meaningless.
func (w *Worker) work(ctx context.Context, p *Pacer) error {
	for p.TakeEdit(ctx) {
		if err := w.makeNextEdit(ctx); err != nil {
			return err
		}
		if len(w.violations) > 0 {
			return errors.New(strings.Join(w.violations, "\n"))
		}
		p.RecordAck()
	}
	return ctx.Err()
}

// makeNextEdit retries until one more edit is acknowledged.
func (w *Worker) makeNextEdit(ctx context.Context) error {
	for {
		generation, err := w.target.AwaitServing(ctx)
		if err != nil {
			return err
		}
		if generation != w.generation {
			if err := w.resync(ctx, false); err != nil {
				return err
			}
		}
		result, err := w.client.Records().Mutate(ctx, w.buildEdit(), 0)
		if err == nil {
			w.tally.Advance()
			w.acked++
			w.checkReadYourWrites(result)
			return nil
		}
		if !w.target.IsMaster && w.target.Generation() == w.generation {
			w.addViolation("edit %d failed although the node was not killed: %v", w.tally.Done+1, err)
		}
		if err := w.resync(ctx, true); err != nil {
			return err
		}
	}
}

// buildEdit builds the mutation for the next edit.
func (w *Worker) buildEdit() api.MutationRequest {
	n, weight := w.tally.Next()
	contact := w.contacts[w.tally.ContactIndex(n)]
	m := api.MutationRequest{Intent: "worker.edit", Ops: []crm.OpJSON{
		{Op: "patch", Entity: "contact", Record: contact, Fields: jsonFields("department", strconv.FormatInt(n, 10))},
		{Op: "counter-add", Entity: "contact", Record: contact, Fields: jsonFields("points", weight)},
	}}
	if key, createsNote := NoteKey(w.tally.Worker, n); createsNote {
		note := jsonFields("external_id", key, "kind", "note", "subject", "edit",
			"at", "2026-11-21T09:00:00Z", "account", w.account)
		m.Ops = append(m.Ops, crm.OpJSON{Op: "create", Entity: "activity", Fields: note})
	}
	return m
}

// checkReadYourWrites checks that a replica's response includes the edit. It skips masters, which may
// respond with an earlier state.
func (w *Worker) checkReadYourWrites(result client.MutationResult) {
	if w.target.IsMaster || len(result.Items) == 0 || result.Items[0] == nil {
		return
	}
	m, err := contactStateOf(*result.Items[0])
	if err != nil {
		w.addViolation("%v", err)
		return
	}
	if text := w.tally.CheckContact(w.tally.ContactIndex(w.tally.Done), m); text != "" {
		w.addViolation("right after the edit: %s", text)
	}
}

// resync waits until the target is ready and verifies its state. If hasUnacked is set, it first determines
// whether the unacknowledged edit was applied.
func (w *Worker) resync(ctx context.Context, hasUnacked bool) error {
	for {
		generation, err := w.target.AwaitServing(ctx)
		if err != nil {
			return err
		}
		states, err := w.readStates(ctx)
		if err == nil {
			w.generation = generation
			w.reconcile(states, hasUnacked)
			return nil
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if _, isAPIError := errors.AsType[*crm.Error](err); !isAPIError {
			return fmt.Errorf("%s: read the contacts of worker %s: %w", w.target.Name, w.tally.Worker, err)
		}
		sleepRandomly(ctx, 40*time.Millisecond) // back off while the node cannot respond
	}
}

// reconcile records whether the unacknowledged edit, if any, was applied, and then verifies all contacts.
func (w *Worker) reconcile(states []ContactState, hasUnacked bool) {
	switch {
	case hasUnacked && w.tally.IncludesNext(states):
		w.tally.Advance()
		w.appliedWithoutAck++
	case hasUnacked:
		w.retried++
	}
	for _, text := range w.tally.Check(states) {
		w.addViolation("in generation %d: %s", w.generation, text)
	}
}

func (w *Worker) addViolation(format string, args ...any) {
	w.violations = append(w.violations, fmt.Sprintf("%s: worker %s ", w.target.Name, w.tally.Worker)+fmt.Sprintf(format, args...))
}

// readStates reads the worker's contacts from the target, including every edit that the target has
// accepted.
func (w *Worker) readStates(ctx context.Context) ([]ContactState, error) {
	var opts client.ReadOptions
	if w.target.IsMaster {
		fence, err := w.client.Records().Mutate(ctx, api.MutationRequest{Intent: "worker.fence", Ops: []crm.OpJSON{
			{Op: "counter-add", Entity: "contact", Record: w.contacts[0], Fields: jsonFields("points", 0)}}}, 0)
		if err != nil {
			return nil, err
		}
		opts.Consistency = crm.Consistency{Level: crm.Session, Session: fence.SessionToken}
	}
	return readContacts(ctx, w.client, w.account, w.contacts, opts)
}

// readContacts reads the given contacts of an account and returns their states in the same order.
func readContacts(ctx context.Context, conn *client.Client, account string, contacts []string, opts client.ReadOptions) ([]ContactState, error) {
	opts.Fields = []string{"points", "department"}
	p, _, err := conn.Records().Page(ctx, "contact", client.Query{
		ReadOptions: opts, Filter: fmt.Sprintf("account == %q", account), Limit: 2 * contactsPerWorker,
	})
	if err != nil {
		return nil, err
	}
	out := make([]ContactState, len(contacts))
	for i, id := range contacts {
		for _, it := range p.Items {
			if it.ID != id {
				continue
			}
			if out[i], err = contactStateOf(it); err != nil {
				return nil, err
			}
		}
	}
	return out, nil
}

// contactStateOf decodes a contact. A field that was never set is null or absent.
func contactStateOf(it api.Record) (m ContactState, err error) {
	var last *string
	for name, dest := range map[string]any{"points": &m.Sum, "department": &last} {
		if v, ok := it.Fields[name]; ok {
			if err := json.Unmarshal(v, dest); err != nil {
				return m, fmt.Errorf("contact %s: %s is %s: %w", it.ID, name, v, err)
			}
		}
	}
	if last != nil {
		m.Last, err = strconv.ParseInt(*last, 10, 64)
	}
	return m, err
}
