package upgrade

import (
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestStatus(t *testing.T) {
	for _, x := range []struct {
		knows    []uint16 // of the masters, of which the first leads
		phase    Phase
		finalize bool
		back     []crm.NodeID
	}{
		{[]uint16{3, 3, 3}, Finalized, true, nil},
		{[]uint16{3, 4, 3}, Rolling, false, []crm.NodeID{2}},
		{[]uint16{4, 4, 0}, Rolling, false, []crm.NodeID{2, 3, 1}},
		{[]uint16{4, 4, 4}, Ready, true, []crm.NodeID{2, 3, 1}},
	} {
		s := Status{Active: 3, Nodes: []Node{{Node: 8}, {Node: 9, Knows: 5}}} // replicas have no say
		for i, knows := range x.knows {
			s.Nodes = append(s.Nodes, Node{Node: crm.NodeID(i + 1), Master: true, Leader: i == 0, Knows: knows})
		}
		back, err := s.Back()
		ordered := slices.EqualFunc(back, x.back, func(n Node, id crm.NodeID) bool { return n.Node == id })
		if s.Phase() != x.phase || (s.MayFinalize() == nil) != x.finalize || !ordered || (err == nil) != (x.back != nil) {
			t.Errorf("%v: %s; finalize: %v; back: %v, %v", x.knows, s.Phase(), s.MayFinalize(), back, err)
		}
	}
}
