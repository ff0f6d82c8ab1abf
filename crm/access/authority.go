package access

import (
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// An Author is the actor and the node that defined deferred work, such as a report schedule or a retention
// rule. The work runs with the intersection of the actor's current permissions and the node's current
// territories. A branch can claim any actor but not another node, so both must come from a [crm.Stamp].
type Author struct {
	Actor string
	Node  crm.NodeID
}

// AuthorOf returns the author of the edit with that stamp.
func AuthorOf(s crm.Stamp) Author { return Author{Actor: s.Actor, Node: s.Node} }

// ChangedAtOtherBranch reports whether a branch other than the author's node restored r or made one of the edits
// with the given stamps. If so, the work that r defines must not run, because the other branch's changes would
// run with the author's permissions.
func (a Author) ChangedAtOtherBranch(v crm.View, r *crm.Record, edits []crm.Stamp) (bool, error) {
	nodes := []crm.NodeID{crm.NodeID(r.Value(crm.FieldRestored).Int())}
	for _, s := range edits {
		nodes = append(nodes, s.Node)
	}
	slices.Sort(nodes)
	for _, n := range slices.Compact(nodes) {
		if n == 0 || n == a.Node {
			continue
		}
		if node, err := nodeRecord(v, n); err != nil || !isMaster(node) {
			return err == nil, err
		}
	}
	return false, nil
}

// IsPlausible reports whether the node is a master, or a branch at which the actor is a user who may sign in.
func (a Author) IsPlausible(v crm.View) (bool, error) {
	node, err := nodeRecord(v, a.Node)
	if node == nil || isMaster(node) {
		return node != nil, err
	}
	user, err := (&Scope{view: v}).userOf(v.Schema().Entity("user"), a.Actor)
	if user == nil {
		return false, err
	}
	return crm.MaySignIn(v, user, node.Value(crm.NodeSite).Str())
}

// nodeRecord returns the record of a node, or nil if there is none.
func nodeRecord(v crm.View, n crm.NodeID) (*crm.Record, error) {
	e := v.Schema().EntityByID(crm.EntityNode)
	for r, err := range v.Having(e, e.FieldByID(crm.NodeNumber), crm.IntegerValue(int64(n))) {
		return r, err
	}
	return nil, nil
}

func isMaster(node *crm.Record) bool {
	return node != nil && node.Value(crm.NodeRole).Str() == "master"
}

// A TerritoryLimit lists the only territories that may be accessed, whatever the roles allow. A nil limit
// allows all.
type TerritoryLimit []crm.TerritoryID

// Allows reports whether the territory is within the limit.
func (l TerritoryLimit) Allows(t crm.TerritoryID) bool { return l == nil || slices.Contains(l, t) }

// LimitOf returns the territories that a node holds now, or nil for a master. v must not be restricted. The
// error has crm.CodeForbidden if the node is unknown or is a branch that was removed, perhaps because it was
// stolen.
func LimitOf(v crm.View, n crm.NodeID) (TerritoryLimit, error) {
	node, err := nodeRecord(v, n)
	switch {
	case err != nil || isMaster(node):
		return nil, err
	case node == nil || node.Value(crm.NodeStatus).Str() == "removed":
		const message = "this was set up at a node that is no longer in the cluster; review it and create it again"
		return nil, &crm.Error{Code: crm.CodeForbidden, Item: fmt.Sprint("node ", n), Message: message}
	}
	return (&Scope{view: v, site: node.Value(crm.NodeSite).Str()}).heldTerritories()
}

// Narrow limits s, a scope in v, to the territories of l and returns the result. It may modify s. Pass nil for an
// unrestricted actor.
func (l TerritoryLimit) Narrow(v crm.View, s *Scope) *Scope {
	if l == nil {
		return s
	}
	if s == nil {
		s = &Scope{view: v, roles: unrestrictedRoles(v.Schema())}
	}
	s.limit = l
	return s
}

type unrestrictedKey struct{}

// unrestrictedRoles returns roles that allow every action on every entity that is not secret.
func unrestrictedRoles(s *crm.Schema) *roles {
	public := s.Public()
	return s.Compiled(unrestrictedKey{}, func(s *crm.Schema) any {
		out := &roles{schema: public, grants: map[crm.EntityID]*grant{}}
		for _, e := range s.Entities {
			g := &grant{}
			for a := range numActions {
				if !e.Secret {
					g.levels[a] = All
				}
			}
			out.grants[e.ID] = g
		}
		return out
	}).(*roles)
}
