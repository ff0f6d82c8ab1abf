package sim

import "fmt"

// noImpersonation checks I19: a node cannot commit edits in another node's name, whether with a different
// certificate or a reused node ID. Each decision names the node that received the edit, and no forged edit
// is committed. An edit that a disk acknowledged after the masters refused that disk is not committed
// while the refusal lasts. A branch edits only records in the territories that its site holds.
func noImpersonation(h *History) error {
	for _, t := range h.Timelines {
		for i := range t.Decisions {
			d := &t.Decisions[i]
			e := h.Edit(d.Edit)
			if e == nil {
				continue
			}
			h.countCase()
			if e.Forged {
				return fmt.Errorf("edit %d, forged in the name of node %d, is decided at rev %d", e.ID, d.Node, d.Rev)
			}
			if d.Node != e.Node {
				return fmt.Errorf("edit %d, submitted to node %d, is decided at rev %d as an edit of node %d", e.ID, e.Node, d.Rev, d.Node)
			}
			if err := t.checkTerritories(d, h.Nodes[d.Node]); err != nil {
				return err
			}
		}
	}
	return h.checkRefusedDisks()
}

// checkTerritories checks that a branch held each live record that its edit names and changes.
func (t *Timeline) checkTerritories(d *Decision, author Site) error {
	if author.Role != roleReplica {
		return nil
	}
	grants := t.grants(author.Site, d.Rev-1)
	for _, r := range d.Writes {
		before := t.State(keyOf(r), d.Rev-1)
		if before != nil && !before.Deleted && d.targets(r) && !grants.holds(before.Territory) {
			return fmt.Errorf("edit %d changes %s at rev %d, but %s does not hold territory %d",
				d.Edit, keyOf(r), d.Rev, author.Name, before.Territory)
		}
	}
	return nil
}

// checkRefusedDisks checks that no edit was committed from a disk while it was refused.
func (h *History) checkRefusedDisks() error {
	for _, r := range h.Refusals {
		for e := range h.acked() {
			if e.Disk != r.Disk || e.At < r.At || r.LiftedAt != 0 && e.At >= r.LiftedAt {
				continue
			}
			if d := h.SurvivingDecision(e.ID); d != nil && (r.LiftedAt == 0 || d.At < r.LiftedAt) {
				return fmt.Errorf("%s was %s %s, and edit %d that it acknowledged %s was still decided",
					h.diskName(r.Disk), r.Code, formatTime(r.At), e.ID, formatTime(e.At))
			}
		}
	}
	return nil
}
