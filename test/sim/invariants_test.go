package sim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

const descriptionField = crm.FieldID(33)

// validHistory builds a history that satisfies all invariants. It contains a causal overwrite, a conflict,
// a counter, a set, a deletion and a restore, a numbered order, a guard and a rejected edit.
func validHistory(t *testing.T) *historyBuilder {
	t.Helper()
	b := newHistoryBuilder()
	begin := b.m.Head()
	b.Positions = append(b.Positions, b.position(nodeR1), b.position(nodeR2))
	b.Openings = append(b.Openings, Opening{Disk: DiskID{Node: nodeR1}, JournalEdits: map[EditID]bool{}, StopReason: "founding"})
	firstEdit := b.commit(nodeR1, begin, setText(catalog.Account, "account/a1", descriptionField, "one"))          // 1
	b.commit(nodeR2, begin, setText(catalog.Account, "account/a1", descriptionField, "two"))                       // 2: concurrent with edit 1
	b.commit(nodeR1, b.m.Head(), setText(catalog.Account, "account/a1", descriptionField, "three"))                // 3: its author saw the value of edit 2
	b.commit(nodeR1, begin, addPoints("contact/c1", 5))                                                            // 4
	b.commit(nodeR2, begin, addPoints("contact/c1", 7))                                                            // 5
	b.commit(nodeR1, begin, setTags("account/a1", "red", "blue"))                                                  // 6
	b.commit(nodeR2, b.m.Head(), setTags("account/a1", "blue"))                                                    // 7
	b.commit(nodeR1, b.m.Head(), crm.Op{Kind: crm.OpDelete, Entity: catalog.Contact, Record: idOf("contact/c0")})  // 8
	b.commit(nodeR1, b.m.Head(), crm.Op{Kind: crm.OpRestore, Entity: catalog.Contact, Record: idOf("contact/c0")}) // 9
	order := createRequest(catalog.Order, "order/d1", crm.Input{Field: numberField, Value: crm.TextValue("ORD-R1-000001")},
		crm.Input{Field: 19, Value: crm.LinkValue(idOf("account/a1"))}, crm.Input{Field: 22, Value: crm.DateDays(20_000)})
	b.commit(nodeR1, begin, order.Ops...).Numbers = []string{"ORD-R1-000001"} // 10
	b.commit(nodeR2, begin, createRequest(catalog.Contact, "contact/x", crm.Input{Field: 22, Value: crm.TextValue("x")},
		crm.Input{Field: 18, Value: crm.LinkValue(idOf("account/none"))}).Ops...) // 11: rejected
	b.spendGuarded(nodeR2, 12) // 12
	if o := b.m.DecisionFor(11).Outcome; o.Kind != crm.Rejected {
		t.Fatalf("edit 11: got outcome %+v, want rejected", o)
	}
	if o := b.m.DecisionFor(2).Outcome; o.Kind != crm.Merged {
		t.Fatalf("edit 2: got outcome %+v, want merged", o)
	}
	if o := b.m.DecisionFor(12).Outcome; o.Kind != crm.Accepted {
		t.Fatalf("edit 12: got outcome %+v, want accepted", o)
	}
	b.Positions = append(b.Positions, b.position(nodeR1), b.position(nodeR2))
	b.Openings = append(b.Openings, Opening{
		At:           b.now,
		Disk:         DiskID{Node: nodeR1},
		JournalEdits: map[EditID]bool{firstEdit.ID: true},
		CommittedSeq: b.chainTips[nodeR1].Seq,
		StopReason:   "a crash",
	})
	b.StateHashes = []StateHash{{nodeM1, 7, 3, [32]byte{3}}, {4, 7, 3, [32]byte{3}}, {4, 7, 4, [32]byte{4}}}
	pushed := PushResult{Outcome: b.m.DecisionFor(1).Outcome}
	b.ApplyResults = []ApplyResult{{Master: nodeM1, Index: 3, Got: []PushResult{pushed}, Want: []PushResult{pushed}}}
	b.read(crm.Consistency{})
	b.read(crm.Consistency{Level: crm.Session, Session: crm.SessionToken{Rev: b.m.Head(), Node: nodeR1, Seq: b.chainTips[nodeR1].Seq}})
	b.read(crm.Consistency{Level: crm.Bounded, MaxStale: time.Second}).LowestMasterRev = b.m.Head()
	b.read(crm.Consistency{Level: crm.Leader}).MinRev = b.m.Head()
	b.Trims = []Trim{{Rev: 3, Needs: map[crm.NodeID]crm.Rev{nodeR1: 3, nodeR2: 9}}}
	b.Purges = []Purge{{Disk: DiskID{Node: nodeR2}, Found: []EditID{2}, Allowed: map[EditID]bool{2: true, 5: true}}}
	b.Corruptions = []*Corruption{{At: 1, Disk: DiskID{Node: nodeR1}, Record: recordOf(addPoints("contact/c0", 1)), Territory: 16, RepairedAt: 5},
		{At: 3, Disk: DiskID{Node: nodeR1}, Record: recordOf(addPoints("contact/c0", 1)), Territory: 16, RepairedAt: 5},
		{At: 6, Disk: DiskID{Node: nodeR1}, Record: recordOf(addPoints("contact/c0", 1)), Territory: 17, RepairedAt: 7}}
	b.Alarms = []*Alarm{{At: 2, Until: 5, Disk: DiskID{Node: nodeR1}, Diverged: []crm.TerritoryID{16}}, {At: 7, Disk: DiskID{Node: nodeR1}, ReplacedCorrupt: 1}}
	b.JournalCorruptions = []*JournalCorruption{
		{At: 20, Disk: DiskID{Node: nodeR1}, Part: "outbox", RepairedAt: 25},
		{At: 22, Disk: DiskID{Node: nodeR1}, Part: "overlay", RepairedAt: 25},
	}
	b.Alarms = append(b.Alarms, &Alarm{At: 21, Until: 24, Disk: DiskID{Node: nodeR1}, Journal: "rot"}, &Alarm{At: 25, Disk: DiskID{Node: nodeR1}, Abandoned: 1})
	b.RepairRequests = []RepairRequest{{At: 3, Disk: DiskID{Node: nodeR1}}, {At: 4, Disk: DiskID{Node: nodeR1}, Buckets: 1}}
	b.Refusals = []Refusal{{At: b.now, Disk: DiskID{Node: nodeR1, Copy: 1}, Code: crm.CodeFenced}}
	return b.converge()
}

// spendGuarded commits an edit that subtracts points from contact c1, with a guard that the balance is
// sufficient.
func (b *historyBuilder) spendGuarded(n crm.NodeID, spend int64) {
	k := idOf("contact/c1")
	e := &Edit{ID: EditID(len(b.Edits) + 1), At: b.now, Node: n, Disk: DiskID{Node: n}, Acked: true, Seq: b.chainTips[n].Seq + 1}
	b.Edits = append(b.Edits, e)
	guard := crm.Guard{Kind: crm.GuardAtLeast, Entity: catalog.Contact, Record: k, Field: counterField, Value: crm.IntegerValue(spend)}
	o := b.applyMutation(n, crm.Mutation{Actor: e.ID.Actor(), Ops: []crm.Op{addPoints("contact/c1", -spend)}, Guards: []crm.Guard{guard}})
	b.ReportedOutcomes = append(b.ReportedOutcomes, ReportedOutcome{Edit: e.ID, Disk: e.Disk, Seq: e.Seq, Decided: true, Outcome: o})
}

func (b *historyBuilder) read(consistency crm.Consistency) *Read {
	ids := b.m.accounts(b.m.Head(), b.m.grants("r1", b.m.Head()))
	b.Reads = append(b.Reads, Read{At: b.now, Disk: DiskID{Node: nodeR1}, Consistency: consistency, Listed: slices.Clone(ids), Scanned: ids,
		Freshness: crm.Freshness{SessionToken: crm.SessionToken{Timeline: 7, Rev: b.m.Head(), Node: nodeR1, Seq: b.chainTips[nodeR1].Seq}}})
	return &b.Reads[len(b.Reads)-1]
}

func TestInvariants_HoldInValidHistory(t *testing.T) {
	b := validHistory(t)
	for _, err := range Violations(b.History) {
		t.Error(err)
	}
	for _, i := range Invariants {
		if err := checkLatest(b.History, i.On); err != nil {
			t.Error(err)
		}
	}
}

// withCell returns a copy of the record with the field set to v.
func withCell(r *crm.Record, f crm.FieldID, v crm.Value) *crm.Record {
	r = r.Clone()
	for i := range r.Cells {
		if r.Cells[i].Field == f {
			r.Cells[i].Value, r.Cells[i].Elems = v, nil
			return r
		}
	}
	panic("the record has no such field")
}

// withoutCell returns a copy of the record without the field.
func withoutCell(r *crm.Record, f crm.FieldID) *crm.Record {
	r = r.Clone()
	r.Cells = slices.DeleteFunc(r.Cells, func(cell crm.Cell) bool { return cell.Field == f })
	return r
}

// removeDecision removes a decision and its writes.
func (b *historyBuilder) removeDecision(e EditID) {
	i := slices.IndexFunc(b.m.Decisions, func(d Decision) bool { return d.Edit == e })
	d := b.m.Decisions[i]
	for _, r := range d.Writes {
		k := keyOf(r)
		b.m.States[k] = slices.DeleteFunc(b.m.States[k], func(s *crm.Record) bool { return s == r })
	}
	b.m.Decisions[i].Edit, b.m.Decisions[i].Writes = 0, nil
}

// rewrite changes the record version that an edit's decision wrote.
func (b *historyBuilder) rewrite(e EditID, entity crm.EntityID, name string, change func(*crm.Record) *crm.Record) {
	d := b.m.DecisionFor(e)
	for i, r := range d.Writes {
		if r.Entity != entity || r.ID != idOf(name) {
			continue
		}
		d.Writes[i] = change(r)
		states := b.m.States[keyOf(r)]
		states[slices.Index(states, r)] = d.Writes[i]
		return
	}
	panic("the decision does not write that record")
}

// Each case corrupts one part of a valid history and expects the matching invariant to describe the
// violation.
func TestInvariants_DetectViolations(t *testing.T) {
	for _, tc := range []struct {
		name, want string
		corrupt    func(*historyBuilder)
	}{
		{"I01", "edit 1, acknowledged by r1", func(b *historyBuilder) {
			b.removeDecision(1)
			clear(b.Openings[1].JournalEdits)
		}},
		{"I02", "edit 4 is decided again", func(b *historyBuilder) { b.m.DecisionFor(5).Edit = 4 }},
		{"I02", "has counter 11, but the committed edits add up to 10", func(b *historyBuilder) {
			s := b.Snapshots[0]
			i := slices.IndexFunc(s.Base, func(r *crm.Record) bool { return r.ID == idOf("contact/c1") })
			s.Base[i] = withCell(s.Base[i], counterField, crm.IntegerValue(11))
		}},
		{"I03", "is decided at rev", func(b *historyBuilder) { b.m.DecisionFor(4).Seq = 1 }},
		{"I03", "is decided at rev", func(b *historyBuilder) { b.m.DecisionFor(4).Mutation.Prev = crm.ChainHash{1} }},
		{"I04", "edit 12, acknowledged by r2", func(b *historyBuilder) { b.removeDecision(12) }},
		{"I04", "its node says that it is pending", func(b *historyBuilder) { b.ReportedOutcomes[0].Decided = false }},
		{"I04", "its node says accepted", func(b *historyBuilder) { b.ReportedOutcomes[1].Outcome.Kind = crm.Accepted }},
		{"I04", "is not in the review queue", func(b *historyBuilder) {
			for _, n := range b.m.DecisionFor(11).reviewItems() {
				delete(b.m.States, keyOf(n))
			}
		}},
		{"I05", "does not hold territory", func(b *historyBuilder) {
			p := &b.Positions[3]
			sum := p.Digests[crm.Shared]
			sum[0]++
			p.Digests[crm.Shared] = sum
		}},
		{"I05", "holds nothing of territory 1", func(b *historyBuilder) { delete(b.Positions[3].Digests, crm.Shared) }},
		{"I05", "granted: false", func(b *historyBuilder) {
			b.Positions[3].Digests[crm.FirstTerritory] = b.m.Digest(crm.FirstTerritory, b.m.Head())
		}},
		{"I05", "differs from the version committed", func(b *historyBuilder) {
			b.Snapshots[2].Base[0] = withCell(b.Snapshots[2].Base[0], crm.FieldCreatedBy, crm.TextValue("x"))
		}},
		{"I05", "lacks 1 records", func(b *historyBuilder) { b.Snapshots[1].Base = b.Snapshots[1].Base[1:] }},
		{"I05", "which it should not have", func(b *historyBuilder) {
			b.Snapshots[2].Base = append(b.Snapshots[2].Base, b.m.State(recordOf(addPoints("contact/c0", 1)), b.m.Head()))
		}},
		{"I05", "has a tombstone", func(b *historyBuilder) {
			tombstone := b.Snapshots[1].Base[0].Clone()
			tombstone.Deleted = true
			b.Snapshots[1].Tombstones = []*crm.Record{tombstone}
		}},
		{"I06", "but no pending edit changes it", func(b *historyBuilder) { b.Snapshots[1].Overlay = b.Snapshots[1].Base[:1] }},
		{"I06", "has no overlay for the pending edits", func(b *historyBuilder) {
			b.Snapshots[1].Pending = []*crm.Mutation{{Node: nodeR1, Seq: 90, Ops: []crm.Op{setText(catalog.Account, "account/a1", descriptionField, "new")}}}
			b.Snapshots[1].Final = false
		}},
		{"I06", "does not match its 1 pending edits", func(b *historyBuilder) {
			s := b.Snapshots[1]
			s.Pending = []*crm.Mutation{{Node: nodeR1, Seq: 90, Ops: []crm.Op{setText(catalog.Account, "account/a0", descriptionField, "new")}}}
			s.Overlay = []*crm.Record{b.m.State(recordOf(s.Pending[0].Ops[0]), s.Rev)}
			s.Final = false
		}},
		{"I07", "the cursor went back", func(b *historyBuilder) { b.Positions[2].Rev = b.Positions[0].Rev - 1; b.Positions[2].Digests = nil }},
		{"I07", "the committed sequence number went back", func(b *historyBuilder) { b.Positions[0].CommittedSeq = 99 }},
		{"I07", "the newest edit went back", func(b *historyBuilder) { b.Positions[0].LastSeq, b.Positions[0].BaseEmptied = 99, true }},
		{"I08", "answered a session that has seen rev", func(b *historyBuilder) { b.Reads[1].Consistency.Session.Rev++ }},
		{"I08", "answered a session that has written", func(b *historyBuilder) { b.Reads[1].Consistency.Session.Seq++ }},
		{"I08", "answered a session of timeline 6", func(b *historyBuilder) { b.Reads[1].Consistency.Session.Timeline = 6 }},
		{"I08", "earlier every master was at", func(b *historyBuilder) { b.Reads[2].LowestMasterRev++ }},
		{"I09", "was visible before the read started", func(b *historyBuilder) { b.Reads[3].MinRev++ }},
		{"I10", "after entry 3 master 1 has", func(b *historyBuilder) { b.StateHashes[1].Sum[0]++ }},
		{"I10", "and the model", func(b *historyBuilder) { b.ApplyResults[0].Got[0].Outcome.Kind = crm.Parked }},
		{"I10", "forbidden", func(b *historyBuilder) { b.ApplyResults[0].GotCode = crm.CodeForbidden }},
		{"I11", "1 findings, first rot", func(b *historyBuilder) { b.Snapshots[1].Findings = []string{"rot"} }},
		{"I11", "and was not repaired", func(b *historyBuilder) { b.Corruptions[0].RepairedAt = 0 }},
		{"I11", "without an alarm", func(b *historyBuilder) {
			b.Alarms[0].Disk.Copy = 1
			b.Corruptions = append(b.Corruptions, &Corruption{At: 1, Disk: b.Alarms[0].Disk})
		}},
		{"I11", "without an alarm", func(b *historyBuilder) { b.Corruptions[1].Territory = 17 }},
		{"I11", "without an alarm", func(b *historyBuilder) { b.Alarms[0].Until = 2 }},
		{"I11", "without an alarm", func(b *historyBuilder) { b.Alarms[1].ReplacedCorrupt = 0 }},
		{"I11", "outbox of r1 was damaged at 0.000s, and was not repaired", func(b *historyBuilder) { b.JournalCorruptions[0].RepairedAt = 0 }},
		{"I11", "overlay of r1 was damaged at 0.000s and repaired at 0.000s without an alarm", func(b *historyBuilder) {
			b.Alarms[2].Until, b.Alarms[3].Abandoned = 21, 0
		}},
		{"I11", "reports journal damage that does not exist", func(b *historyBuilder) { b.Alarms[2].At = 19 }},
		{"I11", "and nothing is damaged", func(b *historyBuilder) { b.Alarms = append(b.Alarms, &Alarm{At: 8, Disk: DiskID{Node: nodeR1}}) }},
		{"I11", "cannot fix", func(b *historyBuilder) { b.Alarms[0].Unrepairable = "the page of the root" }},
		{"I11", "asks for 2 buckets", func(b *historyBuilder) { b.RepairRequests[1].Buckets = 2 }},
		{"I12", "instead of", func(b *historyBuilder) {
			b.rewrite(3, catalog.Account, "account/a1", func(r *crm.Record) *crm.Record { return withCell(r, descriptionField, crm.TextValue("two")) })
		}},
		{"I13", "was lost", func(b *historyBuilder) {
			d := b.m.DecisionFor(2)
			d.Writes = slices.DeleteFunc(d.Writes, func(r *crm.Record) bool { return r.Entity == crm.EntityReview })
		}},
		{"I13", "without having seen it", func(b *historyBuilder) {
			for k, s := range b.Edits[6].Screens {
				s.Elems = nil
				b.Edits[6].Screens[k] = s
			}
		}},
		{"I14", "reappears at rev", func(b *historyBuilder) { b.m.DecisionFor(9).Mutation.Ops[0].Kind = crm.OpPatch }},
		{"I15", "is given to edits", func(b *historyBuilder) { b.Edits[0].Numbers = []string{"ORD-R1-000001"} }},
		{"I15", "has numbers up to 3 and no ORD-R1-000002", func(b *historyBuilder) { b.Edits[0].Numbers = []string{"ORD-R1-000003"} }},
		{"I16", "its guard on", func(b *historyBuilder) { b.m.DecisionFor(12).Mutation.Guards[0].Value = crm.IntegerValue(1000) }},
		{"I16", "points left", func(b *historyBuilder) {
			b.rewrite(12, catalog.Contact, "contact/c1", func(r *crm.Record) *crm.Record { return withCell(r, counterField, crm.IntegerValue(-1)) })
		}},
		{"I17", `"qz7~3~7zq" is in its base.db and journal.db: edit 3 wrote it into record`, func(b *historyBuilder) {
			b.Purges[0].Found, b.Purges[0].FilesByEdit = []EditID{2, 3}, map[EditID][]string{3: {"base.db", "journal.db"}}
		}},
		{"I18", "twice", func(b *historyBuilder) { b.Reads[0].Listed[1] = b.Reads[0].Listed[0] }},
		{"I18", "lists 2 accounts and scans 3", func(b *historyBuilder) { b.Reads[0].Listed = b.Reads[0].Listed[1:] }},
		{"I18", "is listed false and held true", func(b *historyBuilder) {
			b.Reads[0].Listed, b.Reads[0].Scanned = b.Reads[0].Listed[1:], b.Reads[0].Scanned[1:]
		}},
		{"I19", "as an edit of node 3", func(b *historyBuilder) { b.m.DecisionFor(1).Node = nodeR2 }},
		{"I19", "r1 does not hold territory 99", func(b *historyBuilder) {
			b.m.State(recordOf(b.Edit(1).Ops[0]), b.m.DecisionFor(2).Rev).Territory = 99
		}},
		{"I19", "forged in the name of node 2", func(b *historyBuilder) { b.Edits[0].Forged = true }},
		{"I19", "and edit 12 that it acknowledged", func(b *historyBuilder) {
			b.Refusals = append(b.Refusals, Refusal{At: b.Edits[11].At, Disk: b.Edits[11].Disk, Code: crm.CodeFrozen})
		}},
		{"I20", "but the masters never committed it", func(b *historyBuilder) { b.removeDecision(6) }},
		{"I20", "before the masters have it", func(b *historyBuilder) { b.Positions[0].CommittedEdit = 1 }},
		{"I21", "r1 needs everything after rev 3", func(b *historyBuilder) { b.Trims[0].Rev = 4 }},
		{"I22", "is not decided by", func(b *historyBuilder) { b.m.DecisionFor(12).At += time.Hour }},
		{"I23", "was never decided", func(b *historyBuilder) {
			b.removeDecision(10)
			b.Positions[2].BaseEmptied = true
		}},
		{"I23", "made under schema 1, was rejected", func(b *historyBuilder) { b.m.DecisionFor(11).Outcome.Code = crm.CodeUnknownField }},
		{"I24", "does not name field", func(b *historyBuilder) {
			b.rewrite(3, catalog.Account, "account/a1", func(r *crm.Record) *crm.Record { return withoutCell(r, 18) })
		}},
		{"I24", "does not name field", func(b *historyBuilder) {
			b.rewrite(3, catalog.Account, "account/a1", func(r *crm.Record) *crm.Record { return withCell(r, 18, crm.TextValue("other")) })
		}},
		{"I25", "nodes still differ: r1 is slow", func(b *historyBuilder) { b.ConvergedAt, b.Divergence = 0, "r1 is slow" }},
		{"I25", "convergence took", func(b *historyBuilder) { b.ConvergedAt += time.Hour }},
		{"I25", "stored it only up to rev 2", func(b *historyBuilder) {
			b.CatchUps = []InterruptedCatchUp{{ReceivedRev: 3, StagedRev: 2}}
		}},
		{"I25", "ends at rev", func(b *historyBuilder) { b.Snapshots[1].Rev-- }},
		{"I25", "frames were in flight", func(b *historyBuilder) { b.PeakUsage.Frames = maxFrames + 1 }},
		{"I25", "the files of a node", func(b *historyBuilder) { b.PeakUsage.Bytes = maxBytes + 1 }},
		{"I26", "it was not decided again", func(b *historyBuilder) {
			b.Timelines = append(b.Timelines, b.m.fork(8, b.now, b.m.DecisionFor(9).Rev))
		}},
	} {
		t.Run(tc.name+" "+tc.want, func(t *testing.T) {
			b := validHistory(t)
			tc.corrupt(b)
			for _, err := range Violations(b.History) {
				if strings.HasPrefix(err.Error(), tc.name) {
					if !strings.Contains(err.Error(), tc.want) {
						t.Errorf("%v, want it to contain %q", err, tc.want)
					}
					return
				}
			}
			t.Errorf("%s reported no violation; got %v", tc.name, Violations(b.History))
		})
	}
}

// Each case corrupts the latest event of a kind and expects the incremental check to detect it.
func TestInvariants_CheckLatestDetectsViolations(t *testing.T) {
	for _, tc := range []struct {
		name    string
		corrupt func(*historyBuilder)
	}{
		{"I01", func(b *historyBuilder) { b.removeDecision(1); clear(b.Openings[1].JournalEdits) }},
		{"I03", func(b *historyBuilder) { b.m.Decisions[len(b.m.Decisions)-1].Seq = 1 }},
		{"I05", func(b *historyBuilder) { delete(b.Positions[len(b.Positions)-1].Digests, crm.Shared) }},
		{"I07", func(b *historyBuilder) {
			p := b.Positions[len(b.Positions)-1]
			p.Rev, p.Digests = 1, nil
			b.Positions = append(b.Positions, p)
		}},
		{"I09", func(b *historyBuilder) { b.Reads[3].MinRev++ }},
		{"I10", func(b *historyBuilder) { b.StateHashes = append(b.StateHashes, StateHash{nodeM1, 7, 4, [32]byte{5}}) }},
		{"I17", func(b *historyBuilder) { b.Purges[0].Found = []EditID{3} }},
		{"I18", func(b *historyBuilder) { b.Reads[3].Listed = b.Reads[3].Listed[1:] }},
		{"I21", func(b *historyBuilder) { b.Trims[0].Rev = 4 }},
	} {
		b := validHistory(t)
		tc.corrupt(b)
		i := slices.IndexFunc(Invariants, func(i Invariant) bool { return i.Name == tc.name })
		if err := checkLatest(b.History, Invariants[i].On); err == nil || !strings.HasPrefix(err.Error(), tc.name) {
			t.Errorf("%s: got %v, want a violation of this invariant", tc.name, err)
		}
	}
}

func TestInvariants_AreNumbered(t *testing.T) {
	for i, inv := range Invariants {
		if want := "I" + string(rune('0'+(i+1)/10)) + string(rune('0'+(i+1)%10)); inv.Name != want || inv.Description == "" || inv.Check == nil {
			t.Errorf("invariant %d is %q: %q", i+1, inv.Name, inv.Description)
		}
	}
}
