package derive_test

import "testing"

func TestBusiness_ImportedCasesKeepTheirDates(t *testing.T) {
	const created = " account=acme created_at=1970-01-01T08:00:00Z"
	fx := newSLAFixture(t)
	fx.mustAccept(fx.do("create queue/billing name=Billing"))
	fx.setClock(24*7 + 8)
	fx.intent = "case.import"
	fx.mustAccept(fx.do("create case/old subject=1 status=closed escalated=true"+created,
		"create case/dated subject=2 status=closed closed_at=1970-01-01T12:00:00Z"+created,
		"create case/undated subject=3 status=closed account=acme",
		"create case/open subject=4 escalated=true queue=billing"+created,
		"create case/waiting subject=5 status=pending"+created))
	fx.want("case/old", "closed_at=", "paused_at=1970-01-01T08:00:00.000Z", "respond_by=1970-01-01T09:00:00.000Z", "queue=")
	fx.want("case/dated", "closed_at=1970-01-01T12:00:00.000Z", "paused_at=1970-01-01T12:00:00.000Z")
	fx.want("case/undated", "closed_at=")
	fx.want("case/open", "resolve_by=1970-01-02T16:00:00.000Z", "queue="+idOf("queue/billing").String())
	fx.want("case/waiting", "paused_at=1970-01-01T08:00:00.000Z")

	fx.mustAccept(fx.do("create message/undated case=old body=Hello"))
	fx.want("case/old", "responded_at=")
	fx.mustAccept(fx.do("create message/second case=old body=Again created_at=1970-01-01T11:00:00Z",
		"create message/first case=old body=Hello created_at=1970-01-01T10:00:00Z"))
	fx.want("case/old", "responded_at=1970-01-01T10:00:00.000Z")

	fx.intent = ""
	fx.setClock(24*7 + 9)
	fx.mustAccept(fx.do("edit case/open status=closed", "create case/reapplied subject=6 status=closed"+created))
	fx.want("case/open", "closed_at=1970-01-08T09:00:00.000Z")
	fx.want("case/reapplied", "closed_at=")
}

func TestBusiness_ImportedSalesKeepTheirDates(t *testing.T) {
	fx := newFixture(t)
	fx.setClock(100)
	fx.intent = "lead.import"
	fx.mustAccept(fx.do("create lead/undated last_name=A status=converted converted_account=acme",
		"create lead/dated last_name=B status=converted converted_account=acme converted_at=1970-01-02T00:00:00Z",
		"create activity/done kind=task done=true repeat=daily due_date=1970-01-01 at=1970-01-01T00:00:00Z"))
	fx.want("lead/undated", "converted_at=")
	fx.want("lead/dated", "converted_at=1970-01-02T00:00:00.000Z")
	fx.wantRows("activity", []string{"due_date"}, "1970-01-01")
}
