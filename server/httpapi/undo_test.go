package httpapi

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// wantText fails the test unless the record's fields, joined by spaces, equal text.
func (s *site) wantText(t *testing.T, entity, id, text string, fields ...string) {
	t.Helper()
	it, _, err := s.client.Get(t.Context(), entity, id, client.Asked{})
	must(t, err)
	var got []string
	for _, f := range fields {
		got = append(got, it.Text(f))
	}
	if strings.Join(got, " ") != text {
		t.Errorf("%s %s is %q, want %q", entity, id, got, text)
	}
}

func TestUndo_ByReceiptAndTheLastOne(t *testing.T) {
	s := newSite(t, nil)
	made := s.mustCreate(t, "account", api.Fields{"name": "Acme", "phone": "112", "tags": []string{"old"}})
	id := made.Item.ID
	first, err := s.client.Patch(t.Context(), "account", id, "", api.Fields{"name": "Acme Lda", "phone": "113", "tags": map[string]any{"add": []string{"vip"}}}, 0)
	must(t, err)
	rec, err := crm.ParseRecordID(id)
	must(t, err)
	now, err := crm.ParseToken(first.Item.Token)
	must(t, err)
	s.far(now, crm.Op{Kind: crm.OpPatch, Entity: 16, Record: rec, Cells: []crm.Input{{Field: schemaOf(t, s).Entity("account").Field("phone").ID, Value: crm.PhoneValue("114")}}})

	by := api.UndoText{Node: first.Node, Seq: first.Seq, DryRun: true}
	dry, err := s.client.Undo(t.Context(), by, 0)
	must(t, err)
	s.wantText(t, "account", id, "Acme Lda 114 old;vip", "name", "phone", "tags")
	by.DryRun = false
	done, err := s.client.Undo(t.Context(), by, 0)
	must(t, err)
	s.wantText(t, "account", id, "Acme 114 old", "name", "phone", "tags")
	if fmt.Sprint(dry.Back, dry.Left) != fmt.Sprint(done.Back, done.Left) || len(dry.Edits) != 0 || len(done.Edits) != 1 {
		t.Errorf("dry run %+v differs from undo %+v", dry, done)
	}
	if len(done.Left) != 1 || done.Left[0].Field != "phone" || done.Left[0].By != "far" || done.By != "ana" {
		t.Errorf("unexpected undo result: %+v", done)
	}

	_, err = s.client.Undo(t.Context(), api.UndoText{}, 0) // undoes the undo
	must(t, err)
	s.wantText(t, "account", id, "Acme Lda 114 old;vip", "name", "phone", "tags")
	if _, err := s.client.Undo(t.Context(), api.UndoText{Node: 77, Seq: 1}, 0); crm.CodeOf(err) != crm.CodeNotFound {
		t.Errorf("edit of an unknown node: %v", err)
	}
}

// Undoing a create deletes the record. Undoing a delete restores the record and its children.
func TestUndo_MadeAndDeleted(t *testing.T) {
	s := newSite(t, nil)
	account := s.mustCreate(t, "account", api.Fields{"name": "Acme"}).Item.ID
	order := s.mustCreate(t, "order", api.Fields{"account": account, "order_date": "2026-01-01"}).Item.ID
	line := s.mustCreate(t, "order_line", api.Fields{"order": order, "quantity": "2", "unit_price": "10 EUR"}).Item.ID
	s.wantText(t, "order", order, "20.00 EUR", "total")
	_, err := s.client.Delete(t.Context(), "order", order, "", 0)
	must(t, err)

	bin, err := s.client.Bin(t.Context(), client.BinQuery{})
	must(t, err)
	if len(bin.Items) != 1 || bin.Items[0].ID != order || bin.Items[0].With != 1 || bin.Items[0].DeletedBy != "ana" {
		t.Errorf("unexpected recycle bin: %+v", bin.Items)
	}
	_, err = s.client.Undo(t.Context(), api.UndoText{}, 0)
	must(t, err)
	s.wantText(t, "order", order, "20.00 EUR", "total")
	s.wantText(t, "order_line", line, "2", "quantity")

	mistake := s.mustCreate(t, "account", api.Fields{"name": "Mistake"}).Item.ID
	_, err = s.client.Undo(t.Context(), api.UndoText{}, 0)
	must(t, err)
	if _, _, err := s.client.Get(t.Context(), "account", mistake, client.Asked{}); crm.CodeOf(err) != crm.CodeDeleted {
		t.Errorf("after undoing a create: got %v, want deleted", err)
	}
}

// Undoing a merge restores both records and their links.
func TestUndo_AMerge(t *testing.T) {
	s := newSite(t, nil)
	kept := s.mustCreate(t, "account", api.Fields{"name": "Acme"}).Item.ID
	gone := s.mustCreate(t, "account", api.Fields{"name": "ACME", "phone": "112"}).Item.ID
	person := s.mustCreate(t, "contact", api.Fields{"last_name": "Reis", "account": gone}).Item.ID
	_, err := s.client.Merge(t.Context(), "account", gone, kept, []string{"name"}, 0)
	must(t, err)
	s.wantText(t, "account", kept, "ACME 112", "name", "phone")
	_, err = s.client.Undo(t.Context(), api.UndoText{}, 0)
	must(t, err)
	s.wantText(t, "account", kept, "Acme ", "name", "phone")
	s.wantText(t, "account", gone, "ACME 112", "name", "phone")
	s.wantText(t, "contact", person, gone, "account")
}

// Undoing and redoing a merge preserves counters and deletes neither record.
func TestUndo_Merge(t *testing.T) {
	s := newSite(t, nil)
	gone := s.mustCreate(t, "contact", api.Fields{"last_name": "Gone", "points": 5, "tags": []string{"a"}}).Item.ID
	kept := s.mustCreate(t, "contact", api.Fields{"last_name": "Kept", "points": 3, "tags": []string{"b"}}).Item.ID
	_, err := s.client.Merge(t.Context(), "contact", gone, kept, []string{"last_name"}, 0)
	must(t, err)
	bin, err := s.client.Bin(t.Context(), client.BinQuery{})
	must(t, err)
	if len(bin.Items) != 1 || bin.Items[0].Title != "Gone" || bin.Items[0].MergedInto != kept {
		t.Errorf("the recycle bin shows the merged record as %+v", bin.Items)
	}
	for range 2 {
		s.wantText(t, "contact", kept, "8 a;b", "points", "tags")
		past, err := s.client.History(t.Context(), "contact", kept)
		must(t, err)
		if !slices.ContainsFunc(past.Items, func(s api.Step) bool { return s.Kind == "merged" && string(s.To) == `"Gone"` }) {
			t.Errorf("the history does not include the merge: %+v", past.Items)
		}
		_, err = s.client.Undo(t.Context(), api.UndoText{}, 0)
		must(t, err)
		s.wantText(t, "contact", kept, "Kept 3 b", "last_name", "points", "tags")
		s.wantText(t, "contact", gone, "Gone 5 a", "last_name", "points", "tags")
		_, err = s.client.Undo(t.Context(), api.UndoText{}, 0)
		must(t, err)
		if it, _, err := s.client.Get(t.Context(), "contact", gone, client.Asked{}); err != nil || it.ID != kept {
			t.Fatalf("the undo of an undone merge: %+v, %v", it, err)
		}
	}
}

// Values copied by a merge keep their original authors, but do not count as those authors' last edit.
func TestUndo_AfterAMerge(t *testing.T) {
	s := newSite(t, nil)
	gone := s.mustCreate(t, "account", api.Fields{"name": "Gone", "phone": "112"}).Item.ID
	kept := s.mustCreate(t, "account", api.Fields{"name": "Kept"}).Item.ID
	other := s.mustCreate(t, "account", api.Fields{"name": "Other"}).Item.ID
	last, err := s.client.Patch(t.Context(), "account", other, "", api.Fields{"name": "Others"}, 0)
	must(t, err)
	id, err := crm.ParseRecordID(gone)
	must(t, err)
	into, err := crm.ParseRecordID(kept)
	must(t, err)
	now, err := crm.ParseToken(last.Item.Token)
	must(t, err)
	s.far(now, crm.MergeOp(16, id, into, now))

	for _, which := range []api.UndoText{{DryRun: true}, {Node: last.Node, Seq: last.Seq, DryRun: true}} {
		done, err := s.client.Undo(t.Context(), which, 0)
		must(t, err)
		if done.Seq != last.Seq || len(done.Back) != 1 || done.Back[0].Record != other {
			t.Errorf("%+v would undo %+v, want edit %d", which, done, last.Seq)
		}
	}
	s.hold()
	_, err = s.client.Merge(t.Context(), "account", other, kept, nil, 0)
	must(t, err)
	last, err = s.client.Patch(t.Context(), "account", kept, "", api.Fields{"name": "Keeper"}, 0)
	must(t, err)
	if done, err := s.client.Undo(t.Context(), api.UndoText{DryRun: true}, 0); err != nil || done.Seq != last.Seq {
		t.Errorf("after a pending merge: got %+v, %v, want edit %d", done, err, last.Seq)
	}
}

// A lead conversion cannot be undone, because a converted lead cannot return to "new". The account is kept
// too.
func TestUndo_OfAConversion(t *testing.T) {
	s := newSite(t, nil)
	lead := s.mustCreate(t, "lead", api.Fields{"last_name": "Sousa", "company": "Sousa Lda"}).Item.ID
	made, err := s.client.Convert(t.Context(), lead, api.ConversionText{}, 0)
	must(t, err)
	_, err = s.client.Undo(t.Context(), api.UndoText{Node: made.Node, Seq: made.Seq}, 0)
	if crm.CodeOf(err) != crm.CodeConflict || !strings.Contains(err.Error(), `from "converted" to "new"`) {
		t.Errorf("the undo of a conversion: %v", err)
	}
	it, _, err := s.client.Get(t.Context(), "lead", lead, client.Asked{})
	must(t, err)
	s.wantText(t, "account", it.Text("converted_account"), "Sousa Lda", "name")
}

// If a user's last edit changed a rule, undo fails instead of reverting the edit before it. That earlier
// edit can still be undone by its ID, even after the masters' own writes.
func TestUndo_BesideTheCluster(t *testing.T) {
	s := newSite(t, nil)
	acme := s.mustCreate(t, "account", api.Fields{"name": "Acme"})
	s.mustCreate(t, "rule", api.Fields{"name": "seven", "entity": "account", "kind": "validation", "expression": `name != "Seven"`, "message": "No"})
	if _, err := s.client.Undo(t.Context(), api.UndoText{}, 0); crm.CodeOf(err) != crm.CodeNotFound || !strings.Contains(err.Error(), "rules") {
		t.Errorf("the undo of a rule: %v", err)
	}
	must(t, s.base.Update(func(tx *store.Tx) error {
		rev, err := tx.Rev()
		must(t, err)
		own := &crm.Record{Entity: crm.EntityTerritory, ID: crm.RecordID{9}, Territory: crm.Shared, Stamp: crm.Stamp{Rev: rev + 1, Node: deskNode, Actor: "cluster"}}
		must(t, tx.Put(own))
		return tx.SetRev(rev + 1)
	}))
	done, err := s.client.Undo(t.Context(), api.UndoText{Node: acme.Node, Seq: acme.Seq, DryRun: true}, 0)
	if err != nil || len(done.Back) != 1 {
		t.Errorf("the edit before it: %+v, %v", done, err)
	}
}
