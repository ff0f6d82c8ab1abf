package sim

import (
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
)

// seenOnce checks I18: a reader sees each account that the node holds at that revision exactly once, both
// in a list by name and in a scan by ID, even while accounts move between the node's territories.
func seenOnce(h *History) error {
	return checkEach(h, h.Reads, func(read Read) error { return read.checkSeenOnce(h) })
}

func seenOnceLast(h *History) error {
	return checkLast(h.Reads, func(read Read) error { return read.checkSeenOnce(h) })
}

func (read Read) checkSeenOnce(h *History) error {
	return h.unless(exemptCorruptList.when(read.Corrupt), read.compareAccounts(h))
}

func (read Read) compareAccounts(h *History) error {
	t := h.Timeline(read.Freshness.Timeline)
	if read.Code != "" || t == nil || read.Scanned == nil {
		return nil
	}
	listed := slices.SortedFunc(slices.Values(read.Listed), compareIDs)
	if i := firstDuplicate(listed); i >= 0 {
		return fmt.Errorf("%s %s, rev %d, lists account %s twice", h.diskName(read.Disk), formatTime(read.At), read.Freshness.Rev, listed[i])
	}
	if !slices.Equal(listed, read.Scanned) {
		return fmt.Errorf("%s %s, rev %d, lists %d accounts and scans %d",
			h.diskName(read.Disk), formatTime(read.At), read.Freshness.Rev, len(listed), len(read.Scanned))
	}
	want := t.accounts(read.Freshness.Rev, t.grants(h.Nodes[read.Disk.Node].Site, read.Freshness.Rev))
	for _, id := range symmetricDifference(want, listed) {
		isPending := read.Freshness.Pending > 0 && h.editedAccount(read.Disk.Node, id)
		err := fmt.Errorf("%s %s, rev %d, with %d edits pending: account %s is listed %v and held %v",
			h.diskName(read.Disk), formatTime(read.At), read.Freshness.Rev,
			read.Freshness.Pending, id, slices.Contains(listed, id), slices.Contains(want, id))
		if err := h.unless(exemptPendingAccount.when(isPending), err); err != nil {
			return err
		}
	}
	return nil
}

// accounts returns the live accounts at rev in the territories of g, sorted by ID.
func (t *Timeline) accounts(rev crm.Rev, g siteGrants) (out []crm.RecordID) {
	for k := range t.States {
		if k.Entity != catalog.Account {
			continue
		}
		if r := t.State(k, rev); r != nil && !r.Deleted && g.holds(r.Territory) {
			out = append(out, k.ID)
		}
	}
	slices.SortFunc(out, compareIDs)
	return out
}

// firstDuplicate returns the index of the first element that equals its predecessor, or -1.
func firstDuplicate(sorted []crm.RecordID) int {
	for i := 1; i < len(sorted); i++ {
		if sorted[i] == sorted[i-1] {
			return i
		}
	}
	return -1
}

// symmetricDifference returns the IDs that are in exactly one of two sorted lists.
func symmetricDifference(a, b []crm.RecordID) (out []crm.RecordID) {
	for len(a) > 0 && len(b) > 0 {
		switch c := compareIDs(a[0], b[0]); {
		case c < 0:
			out, a = append(out, a[0]), a[1:]
		case c > 0:
			out, b = append(out, b[0]), b[1:]
		default:
			a, b = a[1:], b[1:]
		}
	}
	return slices.Concat(out, a, b)
}

// editedAccount reports whether any edit of the node refers to the account.
func (h *History) editedAccount(n crm.NodeID, account crm.RecordID) bool {
	k := store.RecordKey{Entity: catalog.Account, ID: account}
	for _, e := range h.Edits {
		if e != nil && e.Node == n && slices.ContainsFunc(e.Ops, func(op crm.Op) bool { return recordOf(op) == k }) {
			return true
		}
	}
	return false
}
