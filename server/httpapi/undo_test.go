package httpapi_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// wantText fails the test unless the record's fields, joined by spaces, equal text.
func (s *testServer) wantText(t *testing.T, entity, id, text string, fields ...string) {
	t.Helper()
	it, _, err := s.client.Records().Get(t.Context(), entity, id, client.ReadOptions{})
	must(t, err)
	var got []string
	for _, f := range fields {
		got = append(got, it.Text(f))
	}
	if strings.Join(got, " ") != text {
		t.Errorf("%s %s is %q, want %q", entity, id, got, text)
	}
}

func TestUndo_SetPatchedWithOutdatedETag(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	opened := s.mustCreate(t, "account", api.Fields{"name": "Acme", "tags": []string{"debtor", "old", "vip"}}).Item
	_, err := s.client.Records().Patch(t.Context(), "account", opened.ID, "", api.Fields{"tags": []string{"debtor", "new", "old"}}, 0)
	must(t, err)
	late, err := s.client.Records().Patch(t.Context(), "account", opened.ID, opened.ETag, api.Fields{"tags": []string{"debtor", "fair", "vip"}}, 0)
	must(t, err)
	s.wantText(t, "account", opened.ID, "debtor;fair;new", "tags")
	_, err = s.client.Records().Undo(t.Context(), api.UndoRequest{Node: late.Node, Seq: late.Seq}, 0)
	must(t, err)
	s.wantText(t, "account", opened.ID, "debtor;new;old", "tags")
}

func TestUndo_ByReceiptAndLastEdit(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	created := s.mustCreate(t, "account", api.Fields{"name": "Acme", "phone": "112", "tags": []string{"old"}})
	id := created.Item.ID
	firstEdit := api.Fields{"name": "Acme Lda", "phone": "113", "tags": map[string]any{"add": []string{"vip"}}}
	first, err := s.client.Records().Patch(t.Context(), "account", id, "", firstEdit, 0)
	must(t, err)
	rec, err := crm.ParseRecordID(id)
	must(t, err)
	version, err := crm.ParseVersion(first.Item.ETag)
	must(t, err)
	newPhone := crm.Input{Field: schemaOf(t, s).Entity("account").Field("phone").ID, Value: crm.PhoneValue("114")}
	s.commitRemote(version, crm.Op{Kind: crm.OpPatch, Entity: 16, Record: rec, Cells: []crm.Input{newPhone}})

	request := api.UndoRequest{Node: first.Node, Seq: first.Seq, DryRun: true}
	dryRun, err := s.client.Records().Undo(t.Context(), request, 0)
	must(t, err)
	s.wantText(t, "account", id, "Acme Lda 114 old;vip", "name", "phone", "tags")
	request.DryRun = false
	result, err := s.client.Records().Undo(t.Context(), request, 0)
	must(t, err)
	s.wantText(t, "account", id, "Acme 114 old", "name", "phone", "tags")
	if fmt.Sprint(dryRun.Reverted, dryRun.Skipped) != fmt.Sprint(result.Reverted, result.Skipped) || len(dryRun.Edits) != 0 || len(result.Edits) != 1 {
		t.Errorf("dry run %+v differs from undo %+v", dryRun, result)
	}
	if len(result.Skipped) != 1 || result.Skipped[0].Field != "phone" || result.Skipped[0].By != "far" || result.By != "ana" {
		t.Errorf("unexpected undo result: %+v", result)
	}

	_, err = s.client.Records().Undo(t.Context(), api.UndoRequest{}, 0) // undoes the undo
	must(t, err)
	s.wantText(t, "account", id, "Acme Lda 114 old;vip", "name", "phone", "tags")
	if _, err := s.client.Records().Undo(t.Context(), api.UndoRequest{Node: 77, Seq: 1}, 0); crm.CodeOf(err) != crm.CodeNotFound {
		t.Errorf("edit of an unknown node: %v", err)
	}
}

// Undoing a create deletes the record. Undoing a delete restores the record and its children.
func TestUndo_CreateAndDelete(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	account := s.mustCreate(t, "account", api.Fields{"name": "Acme"}).Item.ID
	order := s.mustCreate(t, "order", api.Fields{"account": account, "order_date": "2026-01-01"}).Item.ID
	line := s.mustCreate(t, "order_line", api.Fields{"order": order, "quantity": "2", "unit_price": "10 EUR"}).Item.ID
	s.wantText(t, "order", order, "20.00 EUR", "total")
	_, err := s.client.Records().Delete(t.Context(), "order", order, "", 0)
	must(t, err)

	bin, err := s.client.RecycleBin().Page(t.Context(), client.RecycleBinQuery{})
	must(t, err)
	if len(bin.Items) != 1 || bin.Items[0].ID != order || bin.Items[0].DeletedWith != 1 || bin.Items[0].DeletedBy != "ana" {
		t.Errorf("unexpected recycle bin: %+v", bin.Items)
	}
	_, err = s.client.Records().Undo(t.Context(), api.UndoRequest{}, 0)
	must(t, err)
	s.wantText(t, "order", order, "20.00 EUR", "total")
	s.wantText(t, "order_line", line, "2", "quantity")

	mistake := s.mustCreate(t, "account", api.Fields{"name": "Mistake"}).Item.ID
	_, err = s.client.Records().Undo(t.Context(), api.UndoRequest{}, 0)
	must(t, err)
	if _, _, err := s.client.Records().Get(t.Context(), "account", mistake, client.ReadOptions{}); crm.CodeOf(err) != crm.CodeDeleted {
		t.Errorf("after undoing a create: got %v, want deleted", err)
	}
}

// Undoing a merge restores both records and their links.
func TestUndo_MergeRestoresLinks(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	survivor := s.mustCreate(t, "account", api.Fields{"name": "Acme"}).Item.ID
	duplicate := s.mustCreate(t, "account", api.Fields{"name": "ACME", "phone": "112"}).Item.ID
	person := s.mustCreate(t, "contact", api.Fields{"last_name": "Reis", "account": duplicate}).Item.ID
	_, err := s.client.Duplicates().Merge(t.Context(), "account", duplicate, survivor, []string{"name"}, 0)
	must(t, err)
	s.wantText(t, "account", survivor, "ACME 112", "name", "phone")
	_, err = s.client.Records().Undo(t.Context(), api.UndoRequest{}, 0)
	must(t, err)
	s.wantText(t, "account", survivor, "Acme ", "name", "phone")
	s.wantText(t, "account", duplicate, "ACME 112", "name", "phone")
	s.wantText(t, "contact", person, duplicate, "account")
}

// Undoing and redoing a merge preserves counters and deletes neither record.
func TestUndo_Merge(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	duplicate := s.mustCreate(t, "contact", api.Fields{"last_name": "Gone", "points": 5, "tags": []string{"a"}}).Item.ID
	survivor := s.mustCreate(t, "contact", api.Fields{"last_name": "Kept", "points": 3, "tags": []string{"b"}}).Item.ID
	_, err := s.client.Duplicates().Merge(t.Context(), "contact", duplicate, survivor, []string{"last_name"}, 0)
	must(t, err)
	bin, err := s.client.RecycleBin().Page(t.Context(), client.RecycleBinQuery{})
	must(t, err)
	if len(bin.Items) != 1 || bin.Items[0].Title != "Gone" || bin.Items[0].MergedInto != survivor {
		t.Errorf("the recycle bin shows the merged record as %+v", bin.Items)
	}
	for range 2 {
		s.wantText(t, "contact", survivor, "8 a;b", "points", "tags")
		history, err := s.client.Records().History(t.Context(), "contact", survivor)
		must(t, err)
		if !slices.ContainsFunc(history.Items, func(s api.HistoryEntry) bool { return s.Kind == "merged" && string(s.To) == `"Gone"` }) {
			t.Errorf("the history does not include the merge: %+v", history.Items)
		}
		_, err = s.client.Records().Undo(t.Context(), api.UndoRequest{}, 0)
		must(t, err)
		s.wantText(t, "contact", survivor, "Kept 3 b", "last_name", "points", "tags")
		s.wantText(t, "contact", duplicate, "Gone 5 a", "last_name", "points", "tags")
		_, err = s.client.Records().Undo(t.Context(), api.UndoRequest{}, 0)
		must(t, err)
		if it, _, err := s.client.Records().Get(t.Context(), "contact", duplicate, client.ReadOptions{}); err != nil || it.ID != survivor {
			t.Fatalf("after redoing the merge: got %+v, %v, want the surviving record", it, err)
		}
	}
}

// Values copied by a merge keep their original authors, but do not count as those authors' last edit.
func TestUndo_AfterAMerge(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	duplicate := s.mustCreate(t, "account", api.Fields{"name": "Gone", "phone": "112"}).Item.ID
	survivor := s.mustCreate(t, "account", api.Fields{"name": "Kept"}).Item.ID
	other := s.mustCreate(t, "account", api.Fields{"name": "Other"}).Item.ID
	last, err := s.client.Records().Patch(t.Context(), "account", other, "", api.Fields{"name": "Others"}, 0)
	must(t, err)
	id, err := crm.ParseRecordID(duplicate)
	must(t, err)
	into, err := crm.ParseRecordID(survivor)
	must(t, err)
	version, err := crm.ParseVersion(last.Item.ETag)
	must(t, err)
	_, err = s.hq.Client.Sites().Add(t.Context(), api.NewSite{Name: "porto", Territories: []string{"lis"}}, 0)
	must(t, err)
	s.pusher = s.AddPusher(t, "porto") // lisbon is for the branch below
	s.commitRemote(version, crm.MergeOp(16, id, into, version))

	for _, request := range []api.UndoRequest{{DryRun: true}, {Node: last.Node, Seq: last.Seq, DryRun: true}} {
		result, err := s.client.Records().Undo(t.Context(), request, 0)
		must(t, err)
		if result.Seq != last.Seq || len(result.Reverted) != 1 || result.Reverted[0].Record != other {
			t.Errorf("%+v would undo %+v, want edit %d", request, result, last.Seq)
		}
	}
	s.goOffline()
	_, err = s.client.Duplicates().Merge(t.Context(), "account", other, survivor, nil, 0)
	must(t, err)
	last, err = s.client.Records().Patch(t.Context(), "account", survivor, "", api.Fields{"name": "Keeper"}, 0)
	must(t, err)
	if result, err := s.client.Records().Undo(t.Context(), api.UndoRequest{DryRun: true}, 0); err != nil || result.Seq != last.Seq {
		t.Errorf("after a pending merge: got %+v, %v, want edit %d", result, err, last.Seq)
	}
}

// A lead conversion cannot be undone, because a converted lead cannot return to "new". The account is kept
// too.
func TestUndo_RejectsLeadConversion(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	lead := s.mustCreate(t, "lead", api.Fields{"last_name": "Sousa", "company": "Sousa Lda"}).Item.ID
	created, err := s.client.Leads().Convert(t.Context(), lead, api.ConvertLeadRequest{}, 0)
	must(t, err)
	_, err = s.client.Records().Undo(t.Context(), api.UndoRequest{Node: created.Node, Seq: created.Seq}, 0)
	if crm.CodeOf(err) != crm.CodeConflict || !strings.Contains(err.Error(), `from "converted" to "new"`) {
		t.Errorf("undoing a conversion: got %v, want a status conflict", err)
	}
	it, _, err := s.client.Records().Get(t.Context(), "lead", lead, client.ReadOptions{})
	must(t, err)
	s.wantText(t, "account", it.Text("converted_account"), "Sousa Lda", "name")
}

// If a user's last edit changed a rule, undo fails instead of reverting the edit before it. That earlier
// edit can still be undone by its ID, even after the masters' own writes.
func TestUndo_AfterSystemRecordEdit(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	acme := s.mustCreate(t, "account", api.Fields{"name": "Acme"})
	s.mustCreate(t, "rule", api.Fields{"name": "seven", "entity": "account", "kind": "validation", "expression": `name != "Seven"`, "message": "No"})
	if _, err := s.client.Records().Undo(t.Context(), api.UndoRequest{}, 0); crm.CodeOf(err) != crm.CodeNotFound || !strings.Contains(err.Error(), "rules") {
		t.Errorf("undoing a rule change: got %v, want not_found mentioning rules", err)
	}
	s.remote() // the masters write its node record
	result, err := s.client.Records().Undo(t.Context(), api.UndoRequest{Node: acme.Node, Seq: acme.Seq, DryRun: true}, 0)
	if err != nil || len(result.Reverted) != 1 {
		t.Errorf("undoing the earlier edit: got %+v, %v, want one reverted change", result, err)
	}
}
