package httpapi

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
	s := newSite(t, nil)
	ctx := t.Context()
	old := s.mustCreate(t, "account", api.Fields{"name": "Acme Lda", "phone": "+351 21 000 01 00"})
	s.mustCreate(t, "account", api.Fields{"name": "Harbour"})
	draft := api.Fields{"name": "ACME", "phone": "+351 21 0000100", "website": "https://acme.example"}
	found, err := s.client.FindDuplicates(ctx, "account", draft)
	must(t, err)
	if found.Count != 1 || found.Items[0].Records[0].ID != old.Item.ID || !found.Items[0].Sure {
		t.Fatalf("a draft: %+v", found)
	}
	if found, err = s.client.FindDuplicates(ctx, "order", api.Fields{}); err != nil || found.Count != 0 {
		t.Errorf("a draft of an order: %+v, %v", found, err)
	}
	double := s.mustCreate(t, "account", draft)
	order := s.mustCreate(t, "order", api.Fields{"account": double.Item.ID, "order_date": "2026-01-02"})
	found, err = s.client.Duplicates(ctx, "account", 10)
	must(t, err)
	if found.Count != 1 || found.Items[0].Records[0].ID != old.Item.ID || found.Items[0].Records[1].ID != double.Item.ID ||
		strings.Join(found.Items[0].Reasons, ", ") != "same phone, same name" {
		t.Fatalf("pairs: %+v", found)
	}

	merged, err := s.client.Merge(ctx, "account", double.Item.ID, old.Item.ID, []string{"name"}, 0)
	must(t, err)
	if merged.Item.ID != old.Item.ID || merged.Item.Text("name") != "ACME" || merged.Item.Text("website") != "https://acme.example" {
		t.Fatalf("merged: %s", merged.Record)
	}
	if it, _, err := s.client.Get(ctx, "account", double.Item.ID, client.Asked{}); err != nil || it.ID != old.Item.ID {
		t.Errorf("the old id leads to %+v, %v", it, err)
	}
	if it, _, err := s.client.Get(ctx, "order", order.Item.ID, client.Asked{}); err != nil || it.Text("account") != old.Item.ID {
		t.Errorf("the order: %+v, %v", it, err)
	}
	for _, token := range []string{"", double.Item.Token} { // without a version, and with one from before the merge
		edited, err := s.client.Patch(ctx, "account", double.Item.ID, token, api.Fields{"website": "https://acme.example/" + token}, 0)
		must(t, err)
		if edited.Outcome.Kind == "rejected" || edited.Item.ID != old.Item.ID {
			t.Errorf("edited under the old id: %+v %s", edited.Outcome, edited.Record)
		}
	}
	_, err = s.client.Merge(ctx, "account", double.Item.ID, old.Item.ID, nil, 0)
	if crm.CodeOf(err) != crm.CodeInvalid {
		t.Errorf("merged twice: %v", err)
	}

	parted, err := s.client.Restore(ctx, "account", double.Item.ID, 0)
	must(t, err)
	if parted.Item == nil || parted.Item.ID != double.Item.ID || parted.Item.Text("name") != "ACME" {
		t.Fatalf("unmerged: %s", parted.Record)
	}
	if it, _, err := s.client.Get(ctx, "account", old.Item.ID, client.Asked{}); err != nil || it.Text("name") != "Acme Lda" {
		t.Errorf("the surviving record: %+v, %v", it, err)
	}
	if found, err = s.client.Duplicates(ctx, "account", 10); err != nil || found.Count != 0 {
		t.Errorf("an unmerged pair is listed again: %+v, %v", found, err)
	}

	twin := s.mustCreate(t, "account", api.Fields{"name": "Harbour"})
	if found, err = s.client.Duplicates(ctx, "account", 10); err != nil || found.Count != 1 {
		t.Fatalf("two accounts with the same name: %+v, %v", found, err)
	}
	a, b := found.Items[0].Records[0].ID, found.Items[0].Records[1].ID
	for range 2 {
		said, err := s.client.Distinguish(ctx, "account", a, b, 0)
		must(t, err)
		if found, err = s.client.Duplicates(ctx, "account", 10); err != nil || found.Count != 0 {
			t.Errorf("a dismissed pair is listed: %+v, %v", found, err)
		}
		_, err = s.client.Delete(ctx, "distinction", said.Item.ID, said.Item.Token, 0)
		must(t, err)
		if found, err = s.client.Duplicates(ctx, "account", 10); err != nil || found.Count != 1 {
			t.Errorf("after deleting the dismissal: %+v, %v", found, err)
		}
		a, b = b, a
	}
	s.run(t, scenario{name: "dismiss a record against itself", method: "POST", path: "/api/v1/account/" + twin.Item.ID + "/distinguish", body: `{"from":"` + twin.Item.ID + `"}`, status: 400, code: "invalid"})
	s.run(t, scenario{name: "unsupported entity", method: "GET", path: "/api/v1/duplicates?entity=order", status: 400, code: "invalid", want: []string{"account, contact, lead"}})
	s.run(t, scenario{name: "merge into an unknown record", method: "POST", path: "/api/v1/account/" + old.Item.ID + "/merge", body: `{"into":"` + none + `"}`, status: 404, code: "not_found"})
	s.run(t, scenario{name: "merge op", method: "POST", path: "/api/v1/mutations", status: 200, want: []string{`"records":[null]`},
		body: `{"ops":[{"op":"merge","entity":"account","record":"` + double.Item.ID + `","into":"` + old.Item.ID + `"}]}`})
}
