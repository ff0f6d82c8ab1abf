package httpapi_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// A view is validated like a list query when it is saved, and can then be used to list records.
func TestViews(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	for _, row := range [][3]string{{"Acme", "Mining", "100"}, {"Bolt", "Banking", "30"}, {"Coal", "Mining", "900"}, {"Dust", "Banking", "70"}} {
		s.mustCreate(t, "account", api.Fields{"name": row[0], "industry": row[1], "number_of_employees": json.Number(row[2]), "description": "x"})
	}
	for body, item := range map[string]string{
		`{"name":"a","entity":"acount"}`:                          "acount",
		`{"name":"a","entity":"account","filter":"name == "}`:     "filter 1:9",
		`{"name":"a","entity":"account","sort":"nam"}`:            "sort 1:1",
		`{"name":"a","entity":"account","fields":"name,nam"}`:     "fields 1:6",
		`{"name":"a","entity":"account","group":"name,industry"}`: "group",
		`{"entity":"account"}`:                                    "name",
		`{"name":"a","entity":"account","columns":"name"}`:        "columns",
	} {
		err := s.client.Do(t.Context(), "POST", "/api/v1/views", json.RawMessage(body), nil)
		if e := app.ErrorOf(err); e.Item != item {
			t.Errorf("%s: %v, want an error at %q", body, err, item)
		}
	}
	view := api.View{
		Name:   "Large",
		Entity: "account",
		Filter: "number_of_employees > 50",
		Fields: "name,industry",
		Sort:   "-number_of_employees",
		Group:  "industry",
	}
	_, err := s.client.Views().Save(t.Context(), view, 0)
	must(t, err)
	names := func(q client.Query) string {
		t.Helper()
		page, _, err := s.client.Records().Page(t.Context(), "account", q)
		must(t, err)
		var out []string
		for _, it := range page.Items {
			out = append(out, it.Text("name"))
			if it.Text("description") != "" {
				t.Error("got a column that is not in the view")
			}
		}
		return fmt.Sprint(out)
	}
	if got := names(client.Query{View: "large"}); got != "[Dust Coal Acme]" {
		t.Errorf("view: got %s, want [Dust Coal Acme]", got)
	}
	if got := names(client.Query{View: "large", Filter: `industry == "Mining"`, Sort: "name"}); got != "[Acme Coal]" {
		t.Errorf("view with an extra filter: got %s, want [Acme Coal]", got)
	}
	if _, _, err := s.client.Records().Page(t.Context(), "account", client.Query{View: "larg"}); crm.CodeOf(err) != crm.CodeNotFound {
		t.Errorf("unknown view: %v", err)
	}

	view.Sort = "name"
	_, err = s.client.Views().Save(t.Context(), view, 0)
	must(t, err)
	views, err := s.client.Views().List(t.Context(), "account")
	must(t, err)
	if len(views) != 1 || views[0].Sort != "name" || views[0].Owner != "ana" {
		t.Errorf("after saving again: got views %+v", views)
	}
	invalidFilter := api.Fields{"filter": "number_of_employees > many"}
	_, err = s.client.Records().Patch(t.Context(), "saved_view", views[0].ID, "", invalidFilter, 0)
	if crm.CodeOf(err) != crm.CodeUnknownField {
		t.Errorf("patching a view with an invalid filter: %v", err)
	}

	s.saveViewAsOtherUser(t, "Private", false)
	s.saveViewAsOtherUser(t, "Common", true)
	views, err = s.client.Views().List(t.Context(), "")
	must(t, err)
	if len(views) != 2 || views[0].Name != "Common" {
		t.Errorf("got views %+v, want ana's own and the shared one", views)
	}
}

// saveViewAsOtherUser saves a view as another user at this node.
func (s *testServer) saveViewAsOtherUser(t *testing.T, name string, shared bool) {
	t.Helper()
	call := &app.Call{App: s.App(), Caller: app.Caller{Actor: "bo"}, Consistency: app.Local}
	_, err := records.SaveView(t.Context(), call, api.View{Name: name, Entity: "account", Shared: shared})
	must(t, err)
}

func TestFavoritesAndTags(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	acme := s.mustCreate(t, "account", api.Fields{"name": "Acme", "tags": []string{"vip", "old"}}).Item.ID
	s.mustCreate(t, "account", api.Fields{"name": "Bolt", "tags": []string{"vip"}})
	for range 2 {
		_, err := s.client.Favorites().Add(t.Context(), "account", acme, 0)
		must(t, err)
	}
	titles := func() (out []string) {
		t.Helper()
		list, err := s.client.Favorites().List(t.Context())
		must(t, err)
		for _, h := range list {
			out = append(out, h.Entity+" "+h.Title)
		}
		return out
	}
	if got := titles(); !slices.Equal(got, []string{"account Acme"}) {
		t.Errorf("got favorites %q, want Acme", got)
	}
	_, err := s.client.Favorites().Remove(t.Context(), "account", acme, 0)
	must(t, err)
	if _, err := s.client.Favorites().Remove(t.Context(), "account", acme, 0); crm.CodeOf(err) != crm.CodeNotFound || len(titles()) != 0 {
		t.Errorf("second removal: got %v and favorites %q, want not_found and none", err, titles())
	}
	_, err = s.client.Favorites().Add(t.Context(), "account", acme, 0)
	must(t, err)
	if len(titles()) != 1 {
		t.Error("a removed favorite cannot be added again")
	}
	duplicate := s.mustCreate(t, "account", api.Fields{"name": "Acme Lda"}).Item.ID
	_, err = s.client.Favorites().Add(t.Context(), "account", duplicate, 0)
	must(t, err)
	_, err = s.client.Duplicates().Merge(t.Context(), "account", acme, duplicate, nil, 0)
	must(t, err)
	if got := titles(); !slices.Equal(got, []string{"account Acme Lda"}) {
		t.Errorf("favorites after a merge: %q", got)
	}
	_, err = s.client.Favorites().Remove(t.Context(), "account", duplicate, 0)
	must(t, err)
	if got := titles(); len(got) > 0 {
		t.Errorf("favorites after a merge and a removal: %q", got)
	}

	tags, err := s.client.Records().Tags(t.Context(), "account", "")
	must(t, err)
	if !slices.Equal(tags.Items, []api.TagCount{{Tag: "vip", Count: 2}, {Tag: "old", Count: 1}}) {
		t.Errorf("got tags %v, want vip twice and old once", tags)
	}
	if _, err := s.client.Records().Tags(t.Context(), "account", "name"); crm.CodeOf(err) != crm.CodeInvalid {
		t.Errorf("tags of a field that is not a set: %v", err)
	}
}

func TestHistory(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	created := s.mustCreate(t, "account", api.Fields{"name": "Acme", "phone": "112"})
	id := created.Item.ID
	_, err := s.client.Records().Patch(t.Context(), "account", id, "", api.Fields{"phone": "113"}, 0)
	must(t, err)
	rec, err := crm.ParseRecordID(id)
	must(t, err)
	staleVersion, err := crm.ParseVersion(created.Item.ETag)
	must(t, err)
	newPhone := crm.Input{Field: schemaOf(t, s).Entity("account").Field("phone").ID, Value: crm.PhoneValue("114")}
	s.commitRemote(staleVersion, crm.Op{Kind: crm.OpPatch, Entity: 16, Record: rec, Cells: []crm.Input{newPhone}})
	_, err = s.client.Records().Delete(t.Context(), "account", id, "", 0)
	must(t, err)
	h, err := s.client.Records().History(t.Context(), "account", id)
	must(t, err)
	var got []string
	for _, st := range h.Items {
		got = append(got, fmt.Sprintf("%s %s %s %s %s", st.Kind, st.By, st.Field, st.From, st.To))
	}
	want := []string{`deleted ana   `, `changed far phone "113" "114"`, `changed ana phone "112" "113"`, `conflict ana phone  "113"`, `created ana   `}
	if !slices.Equal(got, want) || h.Since != nil {
		t.Errorf("got %q since %v, want %q", got, h.Since, want)
	}
}
