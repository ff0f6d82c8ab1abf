package lostdata

import (
	"bytes"
	"cmp"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// Records is a master's unfiltered view of the records.
type Records interface {
	crm.View
	Scan(*crm.Entity) iter.Seq2[*crm.Record, error]
	History(*crm.Record) ([]*crm.Record, error)
	Version(*crm.Record) crm.Version
	Lineage() (crm.Lineage, error)
}

// Input is what a master knows apart from its records.
type Input struct {
	Offers map[crm.NodeID][]Copy // by the authenticated node that sent them
	Erased []string              // persons who were erased in any timeline, as "entity:id"
	// CanDecrypt reports whether the master has the key for an encrypted value of the record.
	CanDecrypt func(*crm.Record, crm.FieldID, crm.Value) bool
	// IsDerived reports whether the business rules compute the field, so that its saved value is not needed.
	IsDerived func(*crm.Entity, *crm.Field) bool
}

// A Branch is an active replica, as the masters' own records describe it.
type Branch struct {
	Node        crm.NodeID
	Site        string
	territories map[crm.TerritoryID]bool // the granted territories
}

// Holds reports whether the branch's site has the territory.
func (b Branch) Holds(t crm.TerritoryID) bool { return t == crm.Shared || b.territories[t] }

// Plan returns the items that can be recovered from the offers, each after those that it links to, followed by
// the items that are refused. Erased data is never listed. The result is empty if the masters were never
// restored. Errors come only from v, or from a copy that [Decode] would have rejected.
func Plan(v Records, in Input) ([]*Item, error) {
	lineage, err := v.Lineage()
	if err != nil || len(lineage.Forks) == 0 || len(in.Offers) == 0 {
		return nil, err
	}
	p := &planner{v: v, in: in, fork: lineage.Forks[len(lineage.Forks)-1].Rev, decided: map[nodeTimeline]crm.Seq{},
		replaced: map[replacement]bool{}, changes: map[crm.RecordRef]*Change{}, revs: map[crm.RecordRef]crm.Rev{}}
	if p.branches, err = readBranches(v); err != nil {
		return nil, err
	}
	copies, err := p.admit()
	if err != nil {
		return nil, err
	}
	var changes []*Change
	for _, s := range copies {
		if p.changes[s.Ref()] != nil {
			continue // the copy from an older timeline is listed once the newer one is recovered
		}
		c, err := p.compare(s)
		if err != nil {
			return nil, err
		}
		if c != nil {
			changes, p.changes[s.Ref()] = append(changes, c), c
		}
	}
	for _, c := range changes {
		if err := p.checkFields(c); err != nil {
			return nil, err
		}
	}
	items := sortByLinks(v.Schema(), p.group(changes))
	if err := p.attachEdits(items); err != nil {
		return nil, err
	}
	items = append(items, p.refused...)
	for _, item := range items {
		item.ID = item.hash()
	}
	return items, nil
}

type nodeTimeline struct {
	node     crm.NodeID
	timeline uint64
}

// A replacement identifies a lost value that a pending edit of the node replaced.
type replacement struct {
	nodeTimeline
	ref   crm.RecordRef
	field string
	rev   crm.Rev // of the lost value
}

type planner struct {
	v        Records
	in       Input
	fork     crm.Rev // of the latest restore
	branches map[crm.NodeID]Branch
	decided  map[nodeTimeline]crm.Seq // each branch's last edit in an abandoned timeline, as that branch reports it
	replaced map[replacement]bool
	changes  map[crm.RecordRef]*Change
	revs     map[crm.RecordRef]crm.Rev // of the existing records that rejected edits refer to
	refused  []*Item
}

func readBranches(v Records) (map[crm.NodeID]Branch, error) {
	grants := map[string]map[crm.TerritoryID]bool{}
	for site, err := range v.Scan(v.Schema().EntityByID(crm.EntitySite)) {
		if err != nil {
			return nil, err
		}
		territories := map[crm.TerritoryID]bool{}
		for _, code := range site.Value(crm.SiteTerritories).Set() {
			if t, ok, err := v.TerritoryByCode(code); err != nil {
				return nil, err
			} else if ok && t != crm.HeadOffice {
				territories[t] = true
			}
		}
		grants[crm.FoldCase(site.Value(crm.SiteName).Str())] = territories
	}
	out := map[crm.NodeID]Branch{}
	for node, err := range v.Scan(v.Schema().EntityByID(crm.EntityNode)) {
		if err != nil {
			return nil, err
		}
		if node.Value(crm.NodeRole).Str() == "replica" && node.Value(crm.NodeStatus).Str() != "removed" {
			n, site := crm.NodeID(node.Value(crm.NodeNumber).Int()), node.Value(crm.NodeSite).Str()
			out[n] = Branch{n, site, grants[crm.FoldCase(site)]}
		}
	}
	return out, nil
}

// admit returns the copies that their branch may offer: the latest for each record and timeline, newest first.
func (p *planner) admit() ([]*saved, error) {
	var all []*saved
	for _, node := range slices.Sorted(maps.Keys(p.in.Offers)) {
		branch, ok := p.branches[node]
		if !ok {
			continue
		}
		for _, c := range p.in.Offers[node] {
			s, err := load(p.v, c)
			if err != nil {
				return nil, err
			}
			known, err := p.isKnown(s)
			if err != nil {
				return nil, err
			}
			s.node, s.Fork, p.decided[nodeTimeline{node, c.Timeline}] = node, min(s.Fork, p.fork), c.DecidedSeq
			switch {
			case s.e == nil:
				p.refuse(s, "the object does not exist; create it again with the same name and fields")
			case !Recoverable(s.e):
				p.refuse(s, "settings, users and credentials are never recovered from a branch; enter them again")
			case !branch.Holds(s.Territory) || s.current != nil && !branch.Holds(s.current.Territory):
				p.refuse(s, "the record is not in the territories of the branch")
			default:
				if !known {
					all = append(all, s)
				}
				for _, name := range c.Replaced {
					if f := s.e.Field(name); f != nil && s.Cell(f.ID) != nil {
						p.replaced[replacement{nodeTimeline{node, c.Timeline}, s.Ref(), name, s.Cell(f.ID).Stamp.Rev}] = true
					}
				}
			}
		}
	}
	erased, err := findErased(p.v, all, p.in.Erased)
	if err != nil {
		return nil, err
	}
	type version struct {
		ref      crm.RecordRef
		timeline uint64
	}
	latest := map[version]*saved{}
	for _, s := range all {
		if key := (version{s.Ref(), s.Timeline}); latest[key] == nil || s.Stamp.Rev > latest[key].Stamp.Rev {
			latest[key] = s
		}
	}
	for _, s := range all {
		// A branch cannot prove an erasure, and it cannot be undone, so only an administrator may repeat it.
		if s.Erased() && s.current != nil && !s.current.Erased() && latest[version{s.Ref(), s.Timeline}] == s {
			p.refuse(s, "the branch reports an erasure that the masters lost; repeat it for the person with `tradepost privacy erase`")
		}
	}
	all = slices.DeleteFunc(all, func(s *saved) bool { return erased[s] || s.Erased() || latest[version{s.Ref(), s.Timeline}] != s })
	slices.SortStableFunc(all, func(a, b *saved) int { return cmp.Compare(b.Stamp.HLC, a.Stamp.HLC) })
	return all, nil
}

// isKnown reports whether the masters have had the record exactly as in the copy. After a rollback, a branch also saves
// what they committed before they learned of it. Such a copy must not hide a lost one with a lower revision.
func (p *planner) isKnown(s *saved) (bool, error) {
	if s.current == nil || s.Erased() {
		return false, nil
	}
	history, err := p.v.History(s.current)
	return slices.ContainsFunc(history, func(r *crm.Record) bool { return r.Stamp == s.Stamp }), err
}

// refuse lists a copy that cannot be recovered, without its values.
func (p *planner) refuse(s *saved, reason string) {
	p.refused = append(p.refused, &Item{Branch: p.branches[s.node], Refusal: reason, Changes: []*Change{{Entity: crm.Clip(s.name), Record: s.ID}}})
}

// willResend reports whether an edit of the copy s comes from a branch that has yet to resend it. A branch offers its
// copies only after that. What is still missing then was rejected, or was no longer in its journal.
func (p *planner) willResend(s *saved, edit crm.Stamp) bool {
	_, isBranch := p.branches[edit.Node]
	_, hasResent := p.decided[nodeTimeline{edit.Node, s.Timeline}]
	return isBranch && !hasResent
}

// compare returns the change that recovers a copy, or nil if nothing was lost.
func (p *planner) compare(s *saved) (*Change, error) {
	c := &Change{Entity: s.name, Record: s.ID, Stamp: s.Stamp, source: s}
	if s.current == nil {
		return p.creation(c)
	}
	c.Title, c.base = s.e.TitleOf(s.current), p.v.Version(s.current)
	history, err := p.v.History(s.current)
	if err != nil {
		return nil, err
	}
	// A value that the record has had since the restore was recovered, or entered again, and then replaced.
	history = slices.DeleteFunc(history, func(r *crm.Record) bool { return r.Stamp.Rev <= s.Fork })
	if s.Deleted {
		if s.current.Deleted || p.willResend(s, s.Stamp) || slices.ContainsFunc(history, func(r *crm.Record) bool { return r.Deleted }) {
			return nil, nil
		}
		if s.Merged() {
			const reason = "its merge into another record was lost; merge them again"
			p.refused = append(p.refused, &Item{Branch: p.branches[s.node], Refusal: reason, Changes: []*Change{c}})
			return nil, nil
		}
		c.Action, c.Conflict = Delete, slices.ContainsFunc(s.current.Cells, func(cur crm.Cell) bool { return p.isConflict(s, s.Stamp, &cur) })
		return c, nil
	}
	for _, cell := range s.newerCells() {
		f, cur := s.e.FieldByID(cell.Field), s.current.Cell(cell.Field)
		if cur != nil && cur.Stamp.Rev > s.Fork && p.replaced[replacement{nodeTimeline{cur.Stamp.Node, s.Timeline}, s.Ref(), f.Name, cell.Stamp.Rev}] {
			continue
		}
		if cur != nil && cur.Stamp.Derived() && cur.Stamp.Rev > s.Fork && f.Stricter(cur.Value, cell.Value) {
			continue // the restore has repeated an opt-out that the branch had not received
		}
		if p.willResend(s, cell.Stamp) || slices.ContainsFunc(history, func(r *crm.Record) bool {
			return r.Cell(f.ID) != nil && r.Cell(f.ID).Stamp.Rev > s.Fork && r.Value(f.ID).Equal(cell.Value)
		}) {
			continue
		}
		enteredAgain := isOpening(f) && cur != nil && cur.Stamp.Rev > s.Fork
		conflict := enteredAgain || p.isConflict(s, cell.Stamp, cur) || p.mayIncludeNewEdits(s, f, cell.Stamp, cur)
		c.Fields = append(c.Fields, Value{Field: f, Saved: cell.Value, Current: s.current.Value(f.ID), Conflict: conflict})
	}
	switch {
	case s.current.Deleted && s.current.Stamp.Rev <= s.Fork && !s.current.Merged():
		c.Action = Restore
	case len(c.Fields)+len(s.unknown) == 0:
		return nil, nil
	case s.current.Deleted:
		p.refuse(s, "the record was deleted or merged since the restore; undo that to recover its values")
		return nil, nil
	default:
		c.Action = Update
	}
	return c, nil
}

// isConflict reports whether cur was edited since the restore. An edit that a branch resent does not count, if
// it preceded the lost edit. Only the edit's own branch is trusted to say that it was resent.
func (p *planner) isConflict(s *saved, lost crm.Stamp, cur *crm.Cell) bool {
	if cur == nil || cur.Stamp.Derived() || cur.Stamp.Rev <= s.Fork {
		return false
	}
	sameEdit := cur.Stamp.Node == lost.Node && cur.Stamp.Seq == lost.Seq
	return cur.Stamp.Seq > p.decided[nodeTimeline{cur.Stamp.Node, s.Timeline}] || cur.Stamp.HLC > lost.HLC && !sameEdit
}

// mayIncludeNewEdits reports whether cur is a counter or set to which another node added after the branch that made the
// saved edit had reconnected. Its stamp then does not show whether that branch also sent new edits.
func (p *planner) mayIncludeNewEdits(s *saved, f *crm.Field, edit crm.Stamp, cur *crm.Cell) bool {
	_, isBranch := p.branches[edit.Node]
	combines := f.ConflictPolicy() == crm.Counter || f.Kind == crm.Choices
	return isBranch && combines && cur != nil && cur.Stamp.Rev > s.Fork && cur.Stamp.Node != edit.Node
}

// eventFields lists derived fields that record when, where or by whom something was done. Deriving them again would give
// the time, place and author of the recovery.
var eventFields = []string{field.ClosedAt, field.RespondedAt, field.ConvertedAt, field.PausedMinutes, field.From, field.Site, field.Snapshot}

// isKept reports whether a new record needs the saved value of a field that the system sets, even a read-only one, because
// nothing else that is recovered determines it.
func isKept(e *crm.Entity, f *crm.Field) bool {
	return slices.Contains(eventFields, f.Name) || isOpening(f) || e.Name == "message" && f.Name == field.Contact
}

// isOpening reports whether f is an opening amount. It is derived from a value that a later payment replaces.
func isOpening(f *crm.Field) bool {
	return f.Name == field.OpeningPaid || f.Name == field.OpeningCredited
}

// creation completes the change for a record that does not exist.
func (p *planner) creation(c *Change) (*Change, error) {
	s := c.source
	_, rejected, err := p.v.Refused(s.Ref())
	if err != nil || s.Deleted || s.created().Rev <= s.Fork || p.willResend(s, s.created()) && !rejected {
		return nil, err
	}
	c.Action, c.Title = Create, s.e.TitleOf(s.Record)
	for _, cell := range s.Cells {
		f := s.e.FieldByID(cell.Field)
		if f == nil || cell.Value.IsNull() {
			continue
		}
		isComputed := f.ReadOnly && !f.Historical && !f.Internal || cell.Stamp.Derived() && p.in.IsDerived(s.e, f)
		if !isComputed || isKept(s.e, f) {
			c.Fields = append(c.Fields, Value{Field: f, Saved: cell.Value})
		}
	}
	return c, nil
}

// checkFields removes the values that cannot be written from c, and says why.
func (p *planner) checkFields(c *Change) error {
	for _, name := range c.source.unknown {
		c.Skipped = append(c.Skipped, crm.Clip(name)+": the field does not exist; create it again with the same name")
	}
	var kept []Value
	for _, value := range c.Fields {
		switch reason, err := p.checkValue(c.source, value); {
		case err != nil:
			return err
		case reason != "":
			c.Skipped = append(c.Skipped, value.Field.Name+": "+reason)
			c.incomplete = c.incomplete || c.Action == Create && isEssential(c.source.e, value.Field)
		default:
			if value.Saved, err = p.avoidReusedNumber(c, value); err != nil {
				return err
			}
			kept = append(kept, value)
		}
	}
	c.Fields = kept
	return nil
}

// avoidReusedNumber returns the value to write. Rolled-back masters issue document numbers again until they learn of the
// rollback. The lost document then gets a suffix, so that it can still be found under the number that the customer has.
func (p *planner) avoidReusedNumber(c *Change, value Value) (crm.Value, error) {
	f, number := value.Field, value.Saved
	if f.Series == "" || number.IsNull() {
		return number, nil
	}
	for suffix := 2; ; suffix++ {
		holder, taken, err := p.v.Lookup(c.source.e, f, number)
		if err != nil {
			return number, err
		}
		if !taken || holder == c.Record {
			break
		}
		number = crm.TextValue(fmt.Sprintf("%s-%d", value.Saved.Str(), suffix))
	}
	if !number.Equal(value.Saved) {
		c.Skipped = append(c.Skipped, fmt.Sprintf("%s: %s was issued again for another %s, so this one becomes %s; replace any copy that was sent",
			f.Name, crm.Clip(value.Saved.Str()), c.Entity, crm.Clip(number.Str())))
	}
	return number, nil
}

func isEssential(e *crm.Entity, f *crm.Field) bool {
	return f.Required || f.Immutable || f.Name == e.Parent
}

// checkValue returns why a value cannot be written, or "" if it can.
func (p *planner) checkValue(s *saved, value Value) (reason string, err error) {
	f, v := value.Field, value.Saved
	switch {
	case v.IsNull():
		return "", nil
	case f.Retired:
		return "the field is retired", nil
	case f.Kind == crm.Encrypted && (v.Kind() != crm.Encrypted || !p.in.CanDecrypt(s.Record, f.ID, v)):
		return "the master cannot decrypt the value; restore the keys from the latest backup", nil
	case f.Check(v) != nil:
		return "the field does not accept the value; repeat the changes to its definition", nil
	}
	ref, ok := linkOf(p.v.Schema(), f, v)
	if c := p.changes[ref]; !ok || c != nil && c.Action == Create && p.branches[s.node].Holds(c.source.Territory) {
		return "", nil
	}
	target, err := p.v.Record(ref.Entity, ref.ID)
	if target == nil || !p.branches[s.node].Holds(target.Territory) {
		return "the linked record is not in the territories of the branch", err
	}
	return "", nil
}

// group returns an item for each change, oldest first. The lines of a document belong to the document's item,
// because an issued document accepts no more lines.
func (p *planner) group(changes []*Change) (out []*Item) {
	slices.SortStableFunc(changes, func(a, b *Change) int {
		return cmp.Or(cmp.Compare(a.rev(), b.rev()), cmp.Compare(a.source.Entity, b.source.Entity), bytes.Compare(a.Record[:], b.Record[:]))
	})
	lines := map[*Change][]*Change{}
	changes = slices.DeleteFunc(changes, func(c *Change) bool {
		s := c.source
		if !s.e.Owned || !strings.HasSuffix(s.e.Name, "_line") {
			return false
		}
		f := s.e.Field(s.e.Parent)
		ref, _ := linkOf(p.v.Schema(), f, cmp.Or(s.current, s.Record).Value(f.ID))
		doc := p.changes[ref]
		if doc != nil {
			lines[doc] = append(lines[doc], c)
		}
		return doc != nil
	})
	for _, c := range changes {
		item := &Item{Branch: p.branches[c.source.node], Changes: append([]*Change{c}, lines[c]...)}
		if slices.ContainsFunc(item.Changes, func(c *Change) bool { return c.incomplete }) || len(item.Ops(true)) == 0 {
			item.Refusal = "it cannot be recovered without the skipped values"
			p.refused = append(p.refused, item)
		} else {
			out = append(out, item)
		}
	}
	return out
}

// sortByLinks orders items so that records are created before the links to them. If the links form a cycle, as
// with an account and its primary contact, it moves the optional ones to a separate item at the end.
func sortByLinks(schema *crm.Schema, items []*Item) (out []*Item) {
	pending := map[crm.RecordRef]*Item{}
	for _, item := range items {
		for _, c := range item.Changes {
			if c.Action == Create {
				pending[c.source.Ref()] = item
			}
		}
	}
	waits := func(item *Item, v Value) bool {
		ref, _ := linkOf(schema, v.Field, v.Saved)
		return pending[ref] != nil && pending[ref] != item
	}
	isBlocked := func(item *Item, essentialOnly bool) bool {
		return slices.ContainsFunc(item.Changes, func(c *Change) bool {
			return slices.ContainsFunc(c.Fields, func(v Value) bool {
				return waits(item, v) && (!essentialOnly || c.Action != Create || isEssential(c.source.e, v.Field))
			})
		})
	}
	var links []*Item
	for len(items) > 0 {
		done := len(out)
		items = slices.DeleteFunc(items, func(item *Item) bool {
			if isBlocked(item, false) {
				return false
			}
			for _, c := range item.Changes {
				delete(pending, c.source.Ref())
			}
			out = append(out, item)
			return true
		})
		if len(out) > done {
			continue
		}
		i := slices.IndexFunc(items, func(item *Item) bool { return !isBlocked(item, true) })
		if i < 0 {
			break // no order works, so the decision rejects these items
		}
		for _, c := range items[i].Changes {
			later := &Change{Action: Update, Entity: c.Entity, Record: c.Record, Title: c.Title, Stamp: c.Stamp, source: c.source}
			later.Fields = slices.DeleteFunc(slices.Clone(c.Fields), func(v Value) bool { return !waits(items[i], v) })
			c.Fields = slices.DeleteFunc(c.Fields, func(v Value) bool { return waits(items[i], v) })
			if len(later.Fields) > 0 {
				links = append(links, &Item{Branch: items[i].Branch, Changes: []*Change{later}})
			}
		}
	}
	return slices.Concat(out, items, links)
}
