package derive_test

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestMessage_OnlyARecoverySetsTheSender(t *testing.T) {
	fx := newFixture(t)
	fx.mustAccept(fx.do("create case/c subject=Leak account=acme"))
	if out := fx.do("create message/m case=c body=Hello from=customer"); out.Code != crm.CodeReadOnly {
		t.Errorf("an ordinary edit: got %+v, want %s", out, crm.CodeReadOnly)
	}
	fx.intent = crm.IntentRecover
	fx.mustAccept(fx.do("create message/recovered case=c body=Hello from=customer"))
	fx.want("message/recovered", "from=customer")
	fx.want("case/c", "responded_at=")
}
