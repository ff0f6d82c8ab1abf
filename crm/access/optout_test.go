package access_test

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

// The survivor belongs to another team in another territory. Only an opt-out reaches it, and only from a
// user and a site that could edit the merged record.
func TestOptOutReachesSurvivor(t *testing.T) {
	fx := newFixture(t)
	fx.assertAccepted(fx.editAs("cluster", "create", "account", "far", fields{"name": "Far", "territory": "oslo"}))
	fx.assertAccepted(fx.editAs("cluster", "create", "contact", "theirs", fields{"last_name": "Reis", "account": link("far"), "owner": link("rival")}))
	fx.assertAccepted(fx.editAs("sales", "create", "contact", "mine", fields{"last_name": "Reis"}))
	fx.assertAccepted(fx.decide("cluster", 0, crm.MergeOp(catalog.Contact, recordID("mine"), recordID("theirs"), crm.Version{})))
	fx.assertRefused(fx.editAs("billing", "patch", "contact", "mine", fields{"do_not_call": true}), "rejected not_found", "")
	fx.assertRefused(fx.editAs("sales", "patch", "contact", "mine", fields{"do_not_call": true, "title": "CEO"}), "rejected not_found", "")
	fx.assertRefused(fx.editAs("sales", "patch", "contact", "theirs", fields{"do_not_call": true}), "rejected not_found", "")

	fx.env.AtMaster, fx.env.Writable = false, func(at crm.TerritoryID) bool { return at == crm.Shared }
	fx.assertRefused(fx.editAs("sales", "patch", "contact", "mine", fields{"do_not_call": true}), "rejected "+string(crm.CodeTerritory), "")
	fx.env.Writable = func(at crm.TerritoryID) bool { return at == crm.FirstTerritory }
	fx.assertRefused(fx.editAs("sales", "patch", "contact", "mine", fields{"do_not_call": false}), "rejected "+string(crm.CodeTerritory), "")
	fx.assertAccepted(fx.editAs("sales", "patch", "contact", "mine", fields{"do_not_call": true}))
}
