package queue

import (
	"context"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

var stateID = crm.RecordID{}.Derive("job queue")

// A state is the state of the queue.
type state struct {
	record   *crm.Record // nil until the queue is first used
	timeline crm.Value   // the cluster's current timeline
	allowed  crm.Value   // see crm.QueueTimeline
	node     crm.NodeID  // see crm.QueueNode
	crashes  string      // see crm.QueueCrashes
	paused   string      // the reason; "" if outbound jobs may run
}

func readState(rd *store.Reader) (s state, err error) {
	lineage, err := rd.Lineage()
	if err != nil {
		return s, err
	}
	s.timeline = crm.IntegerValue(int64(lineage.Timeline))
	switch s.record, err = rd.Record(crm.EntityJobQueue, stateID); {
	case err != nil:
		return s, err
	case s.record != nil:
		s.node, s.allowed = crm.NodeID(s.record.Value(crm.QueueNode).Int()), s.record.Value(crm.QueueTimeline)
		s.crashes = s.record.Value(crm.QueueCrashes).Str()
	case len(lineage.Forks) > 0: // restored from a backup that was taken before the first job
		s.allowed = crm.IntegerValue(int64(lineage.Forks[0].Timeline))
	default:
		s.allowed = s.timeline
	}
	switch {
	case s.allowed.Equal(s.timeline):
	case s.allowed.Int() == 0:
		s.paused = "an administrator paused the queue"
	default:
		s.paused = "the cluster was restored, so check that the waiting jobs, the webhooks and their secrets are still current"
	}
	return s, nil
}

// IsPaused reports whether outbound jobs must wait. A pause does not interrupt an attempt, so a long one must check.
func IsPaused(rd *store.Reader) (bool, error) {
	s, err := readState(rd)
	return s.paused != "", err
}

// set adds a change of the state to req.
func (s state) set(rd *store.Reader, req *crm.Request, v Values) {
	if s.record != nil {
		Update(rd, req, s.record, v)
		return
	}
	req.Ops = append(req.Ops, v.Op(crm.OpCreate, crm.EntityJobQueue, stateID))
	req.Guards = append(req.Guards, crm.Guard{Kind: crm.GuardAbsent, Entity: crm.EntityJobQueue, Record: stateID})
}

// Activate adds the creation of the queue's state to req, unless it exists. Call it in the edit that creates a group:
// no job runs before.
func Activate(rd *store.Reader, req *crm.Request) error {
	s, err := readState(rd)
	if err == nil && s.record == nil {
		s.set(rd, req, Values{crm.QueueTimeline: s.allowed})
	}
	return err
}

// chooseNode returns the master that should run the jobs, or 0 for the leader. candidates are the reachable masters
// with the platform role. The leader is preferred, because its edits need no forwarding, and is also the fallback.
func chooseNode(leader, current crm.NodeID, candidates []crm.NodeID) crm.NodeID {
	switch {
	case len(candidates) == 0 || slices.Contains(candidates, leader):
		return 0
	case slices.Contains(candidates, current):
		return current
	}
	return slices.Min(candidates)
}

// Read calls fn with a Reader that shows the queue's secret entities, and all other records. The caller must be an
// administrator or the node itself.
func Read(ctx context.Context, c *app.Call, fn func(*store.Reader) error) error {
	_, err := c.App.TrustedNode(c.Channel).Read(ctx, c.Consistency, fn)
	return err
}

// Edit builds an edit with the Reader of [Read], and commits it for the caller unless it has no ops.
func Edit(ctx context.Context, c *app.Call, intent string, build app.Builder) error {
	req := crm.Request{Intent: intent}
	err := Read(ctx, c, func(rd *store.Reader) error { return build(rd, &req) })
	if err == nil && len(req.Ops) > 0 {
		_, err = c.Commit(ctx, req)
	}
	return err
}

// EditCurrent is like Edit, but builds the edit again if a running job has changed one of its records first. The edit must
// depend only on the current state, because it ignores the caller's idempotency key.
func EditCurrent(ctx context.Context, c *app.Call, intent string, build app.Builder) (err error) {
	c.IdempotencyKey = nil
	for range maxConflicts {
		if err = Edit(ctx, c, intent, build); crm.CodeOf(err) != crm.CodeGuard {
			break
		}
	}
	return err
}
