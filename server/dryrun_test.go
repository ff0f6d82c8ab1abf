package server_test

import (
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

func TestTry_UsesTheHomeTerritoryOfTheMastersSite(t *testing.T) {
	t.Parallel()
	hq, ctx := servertest.NewMaster(t), t.Context()
	_, err := hq.Client.Territories().Add(ctx, "north", "North", 0)
	must(t, err)
	_, err = hq.Client.Sites().Update(ctx, "hq", api.SiteChange{
		Grant:        []string{"north"},
		SiteSettings: api.SiteSettings{HomeTerritory: new("north")},
	}, 0)
	must(t, err)
	saved := hq.Record(t, "account", hq.Create(t, "account", api.Fields{"name": "Acme"}))

	schema, err := crm.NewSchema(1, catalog.Entities()...)
	must(t, err)
	name := schema.Entity("account").Input("name", crm.TextValue("Globex"))
	op := crm.Op{Kind: crm.OpCreate, Entity: catalog.Account, Record: crm.RecordID{1}, Cells: []crm.Input{name}}
	tried, err := hq.Backend().Try(ctx, crm.Request{Actor: "test", Intent: "test", Ops: []crm.Op{op}})
	must(t, err)
	if got := tried.Writes[0].Territory; got != saved.Territory || got == crm.HeadOffice {
		t.Errorf("a dry run uses territory %d, and a commit uses %d; want north for both", got, saved.Territory)
	}
}
