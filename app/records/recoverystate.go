package records

import (
	"context"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/lostdata"
	"github.com/tradepost-crm/tradepost/store"
)

// A pendingBranch is a replica whose recovery is not finished.
type pendingBranch struct {
	node     *crm.Record
	number   crm.NodeID
	site     string
	reported bool // it has synced since the last restore, and the master has its offer
}

// IsRecoveryFinished reports whether the recovery from a replica was finished since the last restore. rd must be unscoped.
func IsRecoveryFinished(rd *store.Reader, replica crm.NodeID) (bool, error) {
	lineage, err := rd.Lineage()
	if err != nil {
		return false, err
	}
	e := rd.Schema().EntityByID(crm.EntityNode)
	for node, err := range rd.Having(e, e.FieldByID(crm.NodeNumber), crm.IntegerValue(int64(replica))) {
		return err == nil && isFinished(node, lineage), err
	}
	return false, nil
}

func isFinished(node *crm.Record, lineage crm.Lineage) bool {
	c := node.Cell(crm.NodeRecoveredAt)
	return c != nil && c.Stamp.Rev > lineage.StartRev()
}

// pendingBranches omits the replicas that have synced since the last restore and have no copies. rd must be unscoped.
func (r *Recovery) pendingBranches(rd *store.Reader) (out []pendingBranch, _ error) {
	offers := r.Offers()
	lineage, err := rd.Lineage()
	if err != nil || len(lineage.Forks) == 0 {
		return nil, err
	}
	for rec, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityNode)) {
		if err != nil {
			return nil, err
		}
		if rec.Value(crm.NodeRole).Str() != "replica" || rec.Value(crm.NodeStatus).Str() == "removed" || isFinished(rec, lineage) {
			continue
		}
		number := crm.NodeID(rec.Value(crm.NodeNumber).Int())
		state, _, err := rd.NodeState(number)
		if err != nil {
			return nil, err
		}
		synced, offered := max(state.Cursor, crm.JoinRev(rec)) > lineage.StartRev(), len(offers[number]) > 0
		if !synced || offered || r.HasCopies(number) {
			out = append(out, pendingBranch{rec, number, rec.Value(crm.NodeSite).Str(), synced && offered})
		}
	}
	return out, nil
}

// Pending returns the sorted sites whose recovery is not finished: those that offer copies, and those that have not
// reported yet. It does not compare the copies, so it is cheap. rd must be unscoped.
func (r *Recovery) Pending(rd *store.Reader) (offering, unreported []string, _ error) {
	branches, err := r.pendingBranches(rd)
	for _, b := range branches {
		if b.reported {
			offering = append(offering, b.site)
		} else {
			unreported = append(unreported, b.site)
		}
	}
	return sortedSet(offering), sortedSet(unreported), err
}

func sortedSet(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

// Finish ends the recovery from the requested sites, or from all that have reported, whatever they still offer. It
// deletes nothing, so their items can be confirmed until the copies expire. Repeating it changes nothing.
//
// The error has crm.CodeInvalid if a requested site does not exist.
func (r *Recovery) Finish(ctx context.Context, c *app.Call, in api.RecoveryFinishRequest) (out api.RecoveryFinishResult, _ error) {
	err := finishBranches(ctx, c.App, func(rd *store.Reader) (chosen []pendingBranch, _ error) {
		sites := rd.Schema().EntityByID(crm.EntitySite)
		for _, name := range in.Sites {
			if _, found, err := rd.Lookup(sites, sites.FieldByID(crm.SiteName), crm.TextValue(name)); err != nil {
				return nil, err
			} else if !found {
				return nil, app.Invalid("sites", "there is no site %q; use a name that the recovery list shows", name)
			}
		}
		unknown, err := r.Unknown(rd)
		if out.Unknown = unknown; err != nil {
			return nil, err
		}
		branches, err := r.pendingBranches(rd)
		for _, b := range branches {
			isNamed := slices.ContainsFunc(in.Sites, func(name string) bool { return strings.EqualFold(name, b.site) })
			if isNamed || len(in.Sites) == 0 && b.reported {
				chosen, out.Finished = append(chosen, b), append(out.Finished, b.site)
			} else {
				out.Pending = append(out.Pending, b.site)
			}
		}
		return chosen, err
	})
	out.Finished, out.Pending = sortedSet(out.Finished), sortedSet(out.Pending)
	return out, err
}

// FinishIfComplete ends the recovery from a replica if the list has nothing about the records that it offers, not even
// a conflict or a refused item. timeline is the one on which the replica made its offer.
func (r *Recovery) FinishIfComplete(ctx context.Context, a *app.App, replica crm.NodeID, timeline uint64) error {
	return finishBranches(ctx, a, func(rd *store.Reader) ([]pendingBranch, error) {
		offered := map[crm.RecordID]bool{}
		for _, c := range r.Offers()[replica] {
			offered[c.ID] = true
		}
		lineage, err := rd.Lineage()
		if err != nil || lineage.Timeline != timeline || len(offered) == 0 {
			return nil, err
		}
		branches, err := r.pendingBranches(rd)
		branches = slices.DeleteFunc(branches, func(b pendingBranch) bool { return b.number != replica })
		if err != nil || len(branches) == 0 {
			return nil, err
		}
		items, err := r.planFrom(a, rd)
		if err != nil || slices.ContainsFunc(items, func(item *lostdata.Item) bool {
			return slices.ContainsFunc(item.Changes, func(c *lostdata.Change) bool { return offered[c.Record] })
		}) {
			return nil, err
		}
		return branches, nil
	})
}

// finishBranches sets [crm.NodeRecoveredAt] of the branches that choose returns.
func finishBranches(ctx context.Context, a *app.App, choose func(*store.Reader) ([]pendingBranch, error)) error {
	req := crm.Request{Intent: "node.recover"}
	_, err := a.TrustedNode(app.System).Read(ctx, crm.Consistency{Level: crm.Leader}, func(rd *store.Reader) error {
		branches, err := choose(rd)
		for _, b := range branches {
			// An equal value would keep its revision.
			at := crm.InstantMillis(max(a.Now().UnixMilli(), b.node.Value(crm.NodeRecoveredAt).Int()+1))
			req.Ops = append(req.Ops, crm.Op{Kind: crm.OpPatch, Entity: crm.EntityNode, Record: b.node.ID,
				BaseVersion: rd.Version(b.node), Cells: []crm.Input{{Field: crm.NodeRecoveredAt, Value: at}}})
		}
		return err
	})
	if err != nil || len(req.Ops) == 0 {
		return err
	}
	_, err = a.Commit(ctx, app.Caller{Actor: app.ClusterActor, Channel: app.System}, req)
	return err
}
