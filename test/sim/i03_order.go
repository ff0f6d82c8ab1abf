package sim

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
)

// keepsOrder checks I03: in each timeline, a node's committed mutations form an unbroken hash chain in
// revision order, and their sequence numbers increase. A renumbered disk may skip numbers.
func keepsOrder(h *History) error {
	for _, t := range h.Timelines {
		newest := map[crm.NodeID]*Decision{}
		for i := range t.Decisions {
			d := &t.Decisions[i]
			h.countCase()
			if err := checkChained(newest[d.Node], d); err != nil {
				return err
			}
			newest[d.Node] = d
		}
	}
	return nil
}

// keepsOrderLast checks the latest decision against the previous one from the same node.
func keepsOrderLast(h *History) error {
	t := h.NewestTimeline()
	return checkLast(t.Decisions, func(d Decision) error {
		for i := len(t.Decisions) - 2; i >= 0; i-- {
			if t.Decisions[i].Node == d.Node {
				return checkChained(&t.Decisions[i], &d)
			}
		}
		return nil
	})
}

func checkChained(prev, d *Decision) error {
	if prev != nil && (d.Seq <= prev.Seq || d.Mutation.Prev != prev.Chain) {
		return fmt.Errorf("node %d's edit %d is decided at rev %d after its edit %d", d.Node, d.Seq, d.Rev, prev.Seq)
	}
	return nil
}
