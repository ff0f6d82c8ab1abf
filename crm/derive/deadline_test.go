package derive_test

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestBusiness_CalendarMovesOpenDeadlines(t *testing.T) {
	fx := newSLAFixture(t)
	fx.createTerritories("home", "north")
	fx.setClock(15.5)
	fx.mustAccept(fx.do("create account/far name=Far territory=north",
		"create case/open subject=1 account=far", "create case/answered subject=2 responded_at=1970-01-01T15:30:00Z",
		"create case/pending subject=3 status=pending", "create case/closed subject=4 status=closed"))
	const respondBy, resolveBy = "respond_by=1970-01-02T08:30:00.000Z", "resolve_by=1970-01-05T15:30:00.000Z"
	fx.want("case/open", respondBy, resolveBy)

	fx.writable = func(at crm.TerritoryID) bool { return at == crm.Shared }
	fx.mustAccept(fx.do("edit calendar/office holidays=1970-01-02"))
	fx.want("case/open", "respond_by=1970-01-05T08:30:00.000Z", "resolve_by=1970-01-06T15:30:00.000Z")
	fx.want("case/answered", respondBy, "resolve_by=1970-01-06T15:30:00.000Z")
	fx.want("case/pending", "respond_by=1970-01-05T08:30:00.000Z", "resolve_by=")
	fx.want("case/closed", respondBy, resolveBy)

	fx.mustAccept(fx.do("edit calendar/office holidays="))
	fx.want("case/open", respondBy, resolveBy)
	fx.mustAccept(fx.do("edit calendar/office hours=Mon-Fri_22:00-06:00"))
	fx.want("case/open", "respond_by=1970-01-01T23:00:00.000Z", "resolve_by=1970-01-03T06:00:00.000Z")
}
