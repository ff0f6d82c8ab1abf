package integration

import (
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// The portal, the data copy and the erasure find a person's documents through the account of their contact.
func TestSale_PrivateCustomerGetsOnePersonalAccount(t *testing.T) {
	t.Parallel()
	hq, branch := servertest.NewPair(t)
	zoe := branch.Create(t, "contact", api.Fields{"first_name": "Zoe", "last_name": "Fabre", "mailing_address": map[string]string{"city": "Albi"}})
	deal := branch.Create(t, "opportunity", api.Fields{"name": "Pool", "contact": zoe})
	branch.Create(t, "case", api.Fields{"subject": "Leak", "contact": zoe})
	branch.Sync(t, hq)
	branch.Disconnect(t)
	branch.Create(t, "quote", api.Fields{"contact": zoe, "opportunity": deal, "quote_date": "2026-12-01"})
	branch.Create(t, "order", api.Fields{"contact": zoe, "order_date": "2026-12-01"})
	hq.Create(t, "invoice", api.Fields{"contact": zoe, "invoice_date": "2026-12-01"})
	branch.Reconnect(t)
	branch.Sync(t, hq)

	branch.WantColumn(t, "account", "", "billing_address", "Albi")
	for _, entity := range []string{"contact", "opportunity", "case", "quote", "order", "invoice"} {
		branch.WantCount(t, entity, `account.name == "Zoe Fabre"`, 1)
	}
	openDisputes(t, hq.Client, 0)
}

func TestSale_ContactJoinsOnlyAnUnusedAccountWithTheirName(t *testing.T) {
	t.Parallel()
	hq, _ := servertest.NewPair(t)
	zoe := hq.Create(t, "contact", api.Fields{"first_name": "Zoe", "last_name": "Fabre", "mailing_address": map[string]string{"city": "Albi"}})
	namesake := hq.Create(t, "account", api.Fields{"name": "Zoe Fabre"})
	hq.Create(t, "contact", api.Fields{"first_name": "Zoe", "last_name": "Fabre", "account": namesake})
	company, own := hq.Create(t, "account", api.Fields{"name": "Marram"}), hq.Create(t, "account", api.Fields{"name": "Fabre Zoe"})
	for _, account := range []string{company, namesake, own} {
		hq.Create(t, "quote", api.Fields{"account": account, "contact": zoe, "quote_date": "2026-12-01"})
	}
	hq.WantCount(t, "contact", `account == "`+own+`"`, 1)
	hq.WantColumn(t, "account", `name == "Fabre Zoe"`, "billing_address", "Albi")
}

func TestSale_PersonalAccountFollowsAnOfflineChangeOfAddress(t *testing.T) {
	t.Parallel()
	hq, branch := servertest.NewPair(t)
	in := func(city string) map[string]string { return map[string]string{"city": city} }
	zoe := branch.Create(t, "contact", api.Fields{"first_name": "Zoe", "last_name": "Fabre", "mailing_address": in("Albi")})
	branch.Sync(t, hq)
	branch.Disconnect(t)
	branch.Create(t, "quote", api.Fields{"contact": zoe, "quote_date": "2026-12-01"})
	branch.Patch(t, "contact", zoe, api.Fields{"last_name": "Roux", "mailing_address": in("Pau")})
	branch.Reconnect(t)
	branch.Sync(t, hq)
	hq.WantColumn(t, "account", `name == "Zoe Roux"`, "billing_address", "Pau")
	openDisputes(t, hq.Client, 0)
}

func TestSale_PersonalAccountNeedsNoPermissionOfItsOwn(t *testing.T) {
	t.Parallel()
	hq, branch := servertest.NewPair(t)
	owner := addColleague(t, hq, branch, "ana", "sales")
	seller, clerk := addColleague(t, hq, branch, "ivo", "sales"), addColleague(t, hq, branch, "bea", "billing")
	contact := func(name string) string { return owner.add(t, "contact", api.Fields{"last_name": name}) }
	seller.add(t, "quote", api.Fields{"contact": contact("Fabre"), "quote_date": "2026-12-01"})
	clerk.add(t, "invoice", api.Fields{"contact": contact("Roux"), "invoice_date": "2026-12-01"})
	company := seller.add(t, "account", api.Fields{"name": "Blanc"})
	seller.add(t, "quote", api.Fields{"account": company, "contact": contact("Blanc"), "quote_date": "2026-12-01"})
	branch.Sync(t, hq)

	hq.WantColumn(t, "account", `owner == "`+owner.id+`"`, "name", "Fabre", "Roux")
	hq.WantColumn(t, "contact", "account != null", "last_name", "Fabre", "Roux")
	openDisputes(t, hq.Client, 0)
}
