package upgrade

import (
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestStatus(t *testing.T) {
	for _, x := range []struct {
		maxVersions   []uint16 // highest version that each master supports; the first master is the leader
		phase         Phase
		canFinalize   bool
		rollbackOrder []crm.NodeID
	}{
		{[]uint16{3, 3, 3}, Finalized, true, nil},
		{[]uint16{3, 4, 3}, Rolling, false, []crm.NodeID{2}},
		{[]uint16{4, 4, 0}, Rolling, false, []crm.NodeID{2, 3, 1}},
		{[]uint16{4, 4, 4}, Ready, true, []crm.NodeID{2, 3, 1}},
	} {
		s := Status{Active: 3, Nodes: []Node{{Node: 8}, {Node: 9, MaxProtocol: 5}}} // replicas do not affect the result
		for i, maxVersion := range x.maxVersions {
			s.Nodes = append(s.Nodes, Node{Node: crm.NodeID(i + 1), Master: true, Leader: i == 0, MaxProtocol: maxVersion})
		}
		rollbackOrder, err := s.RollbackOrder()
		ordered := slices.EqualFunc(rollbackOrder, x.rollbackOrder, func(n Node, id crm.NodeID) bool { return n.Node == id })
		if s.Phase() != x.phase || (s.CheckFinalize() == nil) != x.canFinalize || !ordered || (err == nil) != (x.rollbackOrder != nil) {
			t.Errorf("master versions %v: got phase %s, finalize error %v, rollback order %v, rollback error %v",
				x.maxVersions, s.Phase(), s.CheckFinalize(), rollbackOrder, err)
		}
	}
}
