package httpapi_test

import (
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// A user enters a duplicate account, gets a warning, finds the pair and merges it. The old ID still works
// for reads, edits and unmerging.
func TestDuplicates(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	ctx := t.Context()
	original := s.mustCreate(t, "account", api.Fields{"name": "Acme Lda", "phone": "+351 21 000 01 00"})
	s.mustCreate(t, "account", api.Fields{"name": "Harbour"})
	draft := api.Fields{"name": "ACME", "phone": "+351 21 0000100", "website": "https://acme.example"}
	found, err := s.client.Duplicates().Find(ctx, "account", draft)
	must(t, err)
	if found.Count != 1 || found.Items[0].Records[0].ID != original.Item.ID || !found.Items[0].Certain {
		t.Fatalf("duplicates of an account draft: got %+v, want one certain match", found)
	}
	if found, err = s.client.Duplicates().Find(ctx, "order", api.Fields{}); err != nil || found.Count != 0 {
		t.Errorf("duplicates of an order draft: got %+v, %v, want none", found, err)
	}
	duplicate := s.mustCreate(t, "account", draft)
	order := s.mustCreate(t, "order", api.Fields{"account": duplicate.Item.ID, "order_date": "2026-01-02"})
	found, err = s.client.Duplicates().List(ctx, "account", 10)
	must(t, err)
	if found.Count != 1 || found.Items[0].Records[0].ID != original.Item.ID || found.Items[0].Records[1].ID != duplicate.Item.ID ||
		strings.Join(found.Items[0].Reasons, ", ") != "same phone, same name" {
		t.Fatalf("got pairs %+v, want one with the same phone and name", found)
	}

	merged, err := s.client.Duplicates().Merge(ctx, "account", duplicate.Item.ID, original.Item.ID, []string{"name"}, 0)
	must(t, err)
	if merged.Item.ID != original.Item.ID || merged.Item.Text("name") != "ACME" || merged.Item.Text("website") != "https://acme.example" {
		t.Fatalf("unexpected record after the merge: %s", merged.Record)
	}
	if record, _, err := s.client.Records().Get(ctx, "account", duplicate.Item.ID, client.ReadOptions{}); err != nil || record.ID != original.Item.ID {
		t.Errorf("get by the merged ID: got %+v, %v, want the surviving record", record, err)
	}
	if record, _, err := s.client.Records().Get(ctx, "order", order.Item.ID, client.ReadOptions{}); err != nil || record.Text("account") != original.Item.ID {
		t.Errorf("got order %+v, %v, want it linked to the surviving record", record, err)
	}
	for _, version := range []string{"", duplicate.Item.ETag} { // without a version, and with one from before the merge
		edited, err := s.client.Records().Patch(ctx, "account", duplicate.Item.ID, version, api.Fields{"website": "https://acme.example/" + version}, 0)
		must(t, err)
		if edited.Outcome.Kind == "rejected" || edited.Item.ID != original.Item.ID {
			t.Errorf("edit by the merged ID: got %+v %s, want it applied to the surviving record", edited.Outcome, edited.Record)
		}
	}
	_, err = s.client.Duplicates().Merge(ctx, "account", duplicate.Item.ID, original.Item.ID, nil, 0)
	if crm.CodeOf(err) != crm.CodeInvalid {
		t.Errorf("second merge: got %v, want invalid", err)
	}

	unmerged, err := s.client.Records().Restore(ctx, "account", duplicate.Item.ID, 0)
	must(t, err)
	if unmerged.Item == nil || unmerged.Item.ID != duplicate.Item.ID || unmerged.Item.Text("name") != "ACME" {
		t.Fatalf("unexpected record after the unmerge: %s", unmerged.Record)
	}
	if record, _, err := s.client.Records().Get(ctx, "account", original.Item.ID, client.ReadOptions{}); err != nil || record.Text("name") != "Acme Lda" {
		t.Errorf("surviving record after the unmerge: got %+v, %v, want its original name", record, err)
	}
	if found, err = s.client.Duplicates().List(ctx, "account", 10); err != nil || found.Count != 0 {
		t.Errorf("an unmerged pair is listed again: %+v, %v", found, err)
	}

	sameName := s.mustCreate(t, "account", api.Fields{"name": "Harbour"})
	if found, err = s.client.Duplicates().List(ctx, "account", 10); err != nil || found.Count != 1 {
		t.Fatalf("two accounts with the same name: got %+v, %v, want one pair", found, err)
	}
	a, b := found.Items[0].Records[0].ID, found.Items[0].Records[1].ID
	for range 2 {
		dismissal, err := s.client.Duplicates().Dismiss(ctx, "account", a, b, 0)
		must(t, err)
		if found, err = s.client.Duplicates().List(ctx, "account", 10); err != nil || found.Count != 0 {
			t.Errorf("a dismissed pair is listed: %+v, %v", found, err)
		}
		_, err = s.client.Records().Delete(ctx, "dismissed_duplicate", dismissal.Item.ID, dismissal.Item.ETag, 0)
		must(t, err)
		if found, err = s.client.Duplicates().List(ctx, "account", 10); err != nil || found.Count != 1 {
			t.Errorf("after deleting the dismissal: got %+v, %v, want one pair", found, err)
		}
		a, b = b, a
	}
	s.run(t, scenario{name: "dismiss a record against itself", method: "POST",
		path: "/api/v1/account/" + sameName.Item.ID + "/dismiss-duplicate", body: `{"from":"` + sameName.Item.ID + `"}`,
		status: 400, code: "invalid"})
	s.run(t, scenario{name: "unsupported entity", method: "GET", path: "/api/v1/duplicates?entity=order",
		status: 400, code: "invalid", want: []string{"account, contact, lead"}})
	s.run(t, scenario{name: "merge into an unknown record", method: "POST",
		path: "/api/v1/account/" + original.Item.ID + "/merge", body: `{"into":"` + missingID + `"}`,
		status: 404, code: "not_found"})
	s.run(t, scenario{name: "merge op", method: "POST", path: "/api/v1/mutations", status: 200, want: []string{`"records":[null]`},
		body: `{"ops":[{"op":"merge","entity":"account","record":"` + duplicate.Item.ID + `","into":"` + original.Item.ID + `"}]}`})
}

// A merge must not discard a value that was entered after its author had compared the records.
func TestMerge_RefusesEditedRecords(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	source := s.mustCreate(t, "account", api.Fields{"name": "Acme"}).Item
	survivor := s.mustCreate(t, "account", api.Fields{"name": "Acme Lda"}).Item
	merge := func(want scenario) {
		want.method, want.path = "POST", "/api/v1/account/"+source.ID+"/merge"
		want.body = `{"into":"` + survivor.ID + `","etag":"` + source.ETag + `","into_etag":"` + survivor.ETag + `"}`
		s.run(t, want)
	}
	for id, etag := range map[string]*string{source.ID: &source.ETag, survivor.ID: &survivor.ETag} {
		edited, err := s.client.Records().Patch(t.Context(), "account", id, "", api.Fields{"description": id}, 0)
		must(t, err)
		merge(scenario{name: "outdated version", status: 409, code: "conflict"})
		*etag = edited.Item.ETag
	}
	merge(scenario{name: "current versions", status: 200})
}
