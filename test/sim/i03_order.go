package sim

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
)

// keepsOrder is I03: in each timeline the decided Mutations of a node are chained to
// each other in the order of their Revs, so that none is missing, and their numbers
// rise: a disk that was renumbered leaves out some.
func keepsOrder(h *History) error {
	for _, t := range h.Timelines {
		newest := map[crm.NodeID]*Decision{}
		for i := range t.Decisions {
			d := &t.Decisions[i]
			if err := follows(newest[d.Node], d); err != nil {
				return err
			}
			newest[d.Node] = d
		}
	}
	return nil
}

// keepsOrderLast looks for the node's decision before the last one.
func keepsOrderLast(h *History) error {
	t := h.Newest()
	return last(t.Decisions, func(d Decision) error {
		for i := len(t.Decisions) - 2; i >= 0; i-- {
			if t.Decisions[i].Node == d.Node {
				return follows(&t.Decisions[i], &d)
			}
		}
		return nil
	})
}

func follows(before, d *Decision) error {
	if before != nil && (d.Seq <= before.Seq || d.Mutation.Prev != before.Chain) {
		return fmt.Errorf("node %d's edit %d is decided at rev %d after its edit %d", d.Node, d.Seq, d.Rev, before.Seq)
	}
	return nil
}
