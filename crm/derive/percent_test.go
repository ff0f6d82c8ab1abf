package derive_test

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// The decision checks the bounds, so they hold for every writer, and also for a document without lines.
func TestPercentFields_HaveBounds(t *testing.T) {
	fx := newFixture(t)
	fx.mustAccept(fx.do("create order/o account=acme order_date=2026-01-05", "create order_line/1 order=o quantity=1",
		"create opportunity/d account=acme name=Deal"))
	for _, c := range [][2]string{
		{"order/o", "discount"}, {"order/o", "freight_tax_rate"},
		{"order_line/1", "discount"}, {"order_line/1", "tax_rate"},
		{"opportunity/d", "probability"},
	} {
		for _, valid := range []string{"0", "100.00", "12.5%"} {
			fx.mustAccept(fx.do("edit " + c[0] + " " + c[1] + "=" + valid))
		}
		fx.want(c[0], c[1]+"=12.5")
		for _, hundredths := range []int64{-1, 10001} {
			op := fx.op("edit " + c[0] + " " + c[1] + "=0")
			op.Cells[0].Value = crm.DecimalValue(hundredths, 2, "")
			fx.wantRejected(fx.decide(1, crm.Pending, op), crm.CodeInvalid, "from 0 to 100")
		}
	}
}
