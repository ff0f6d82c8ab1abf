package derive_test

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// What somebody has agreed to stands beside them, until they withdraw it; the consent stays as
// evidence.
func TestBusiness_ConsentsStandBesideThePerson(t *testing.T) {
	o := newOffice(t)
	o.must(o.do("create contact/ana last_name=Silva account=acme", "create lead/bob last_name=Bobo",
		"create consent/1 contact=ana purpose=newsletter given=2026-01-05T10:00:00Z", "create consent/2 contact=ana purpose=newsletter channel=phone given=2026-01-05T10:00:00Z",
		"create consent/3 lead=bob purpose=offers given=2026-01-05T10:00:00Z"))
	o.want("contact/ana", "consents=newsletter:email_newsletter:phone")
	o.want("lead/bob", "consents=offers:email")
	o.must(o.do("edit consent/1 withdrawn=2026-02-05T10:00:00Z"))
	o.want("contact/ana", "consents=newsletter:phone")
	for _, edit := range []string{"delete consent/2", "edit consent/1 withdrawn="} {
		if out := o.do(edit); out.Code != crm.CodeForbidden {
			t.Errorf("%s: %v %s", edit, out.Kind, out.Code)
		}
	}
	if out := o.do("edit consent/2 purpose=offers"); out.Code != crm.CodeReadOnly {
		t.Errorf("another purpose: %v %s", out.Kind, out.Code)
	}
	o.want("contact/ana", "consents=newsletter:phone")
}
