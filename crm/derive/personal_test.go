package derive_test

import "testing"

func TestPersonalAccount_FollowsItsOnlyContact(t *testing.T) {
	fx := newFixture(t)
	fx.mustAccept(fx.do("create account/zoe name=Fabre_Zoe", "create contact/zoe account=zoe first_name=Zoe last_name=Fabre"))
	fx.mustAccept(fx.do("edit contact/zoe last_name=Roux"))
	fx.want("account/zoe", "name=Zoe_Roux")

	fx.mustAccept(fx.do("edit contact/zoe account=acme"))
	fx.mustAccept(fx.do("edit contact/zoe last_name=Blanc"))
	fx.want("account/acme", "name=Acme")
	fx.want("account/zoe", "name=Zoe_Roux")

	fx.mustAccept(fx.do("create account/firm name=Paul_Smith", "create contact/paul account=firm first_name=Paul last_name=Smith",
		"create contact/clerk account=firm last_name=Jones"))
	fx.mustAccept(fx.do("edit contact/paul last_name=Brown"))
	fx.want("account/firm", "name=Paul_Smith")
}
