package derive_test

import (
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// setClock sets the time of the next edit, in hours since midnight on Thursday, January 1, 1970.
func (fx *fixture) setClock(hours float64) { fx.seq = crm.Seq(hours*3600) - 1 }

func newSLAFixture(t *testing.T) *fixture {
	fx := newFixture(t)
	fx.mustAccept(fx.do("create calendar/office name=Office hours=Mon-Fri_08:00-16:00 holidays=1970-01-06_Epiphany",
		"create queue/experts name=Experts",
		"create service_level/standard code=standard calendar=office respond_minutes=60 resolve_minutes=960 escalate_to=experts"))
	return fx
}

// Time spent waiting for the customer, nights and holidays do not count.
func TestBusiness_SLAUsesBusinessHours(t *testing.T) {
	fx := newSLAFixture(t)
	fx.setClock(7)
	fx.mustAccept(fx.do("create case/late subject=Late account=acme"))
	fx.want("case/late", "respond_by=1970-01-01T09:00:00.000Z", "resolve_by=1970-01-02T16:00:00.000Z", "paused_minutes=0", "paused_at=")
	fx.setClock(10)
	fx.mustAccept(fx.do("create activity/call kind=call direction=out case=late at=1970-01-01T09:30:00.000Z"))
	fx.mustAccept(fx.do("create activity/again kind=call direction=out case=late at=1970-01-01T09:40:00.000Z"))
	fx.want("case/late", "responded_at=1970-01-01T09:30:00.000Z")
	fx.setClock(12)
	fx.mustAccept(fx.do("edit case/late status=pending"))
	fx.want("case/late", "resolve_by=", "paused_at=1970-01-01T12:00:00.000Z")
	fx.setClock(24 + 10)
	fx.mustAccept(fx.do("edit case/late status=assigned"))
	fx.want("case/late", "resolve_by=1970-01-05T14:00:00.000Z", "paused_minutes=360", "paused_at=")
	fx.setClock(24 + 11)
	fx.mustAccept(fx.do("edit case/late status=closed"))
	fx.want("case/late", "resolve_by=1970-01-05T14:00:00.000Z", "closed_at=1970-01-02T11:00:00.000Z")
	fx.setClock(24 + 12)
	fx.mustAccept(fx.do("edit case/late status=assigned"))
	fx.want("case/late", "resolve_by=1970-01-05T15:00:00.000Z", "closed_at=", "paused_minutes=420")
	fx.mustAccept(fx.do("edit case/late escalated=true"))
	fx.want("case/late", "queue="+idOf("queue/experts").String())
}

func TestBusiness_MostSpecificSLAWins(t *testing.T) {
	fx := newSLAFixture(t)
	fx.mustAccept(fx.do("create service_level/urgent code=urgent respond_minutes=30", "create service_level/gold code=gold respond_minutes=20",
		"create service_level/both code=gold/urgent respond_minutes=10"))
	fx.mustAccept(fx.do("create account/best name=Best service_level=gold"))
	fx.mustAccept(fx.do("edit service_level/gold code=Premium", "edit service_level/standard code=Basic")) // a rename changes nothing
	fx.setClock(10)
	fx.mustAccept(fx.do("create case/1 subject=1 account=acme", "create case/2 subject=2 account=acme priority=urgent",
		"create case/3 subject=3 account=best", "create case/4 subject=4 account=best priority=urgent",
		"create case/5 subject=5"))
	for name, deadline := range map[string]string{"1": "11:00", "2": "10:30", "3": "10:20", "4": "10:10", "5": "11:00"} {
		fx.want("case/"+name, "respond_by=1970-01-01T"+deadline+":00.000Z")
	}
	fx.mustAccept(fx.do("edit case/1 priority=urgent"))
	fx.want("case/1", "respond_by=1970-01-01T10:30:00.000Z", "resolve_by=")
}

func TestBusiness_RejectsInvalidCalendar(t *testing.T) {
	fx := newSLAFixture(t)
	if out := fx.do("edit calendar/office hours=nine_to_five"); out.Kind != crm.Rejected || out.Code != crm.CodeInvalid {
		t.Errorf("got %v %s: %s, want a rejection with code invalid", out.Kind, out.Code, out.Message)
	}
}

func TestBusiness_ATaskRepeats(t *testing.T) {
	fx := newFixture(t)
	fx.mustAccept(fx.do("create activity/report kind=task subject=Report at=1970-01-01T08:00:00Z due_date=1970-01-31 remind_at=1970-01-31T07:00:00Z repeat=monthly repeat_until=1970-03-31 account=acme"))
	taskFields := []string{"due_date", "remind_at", "done", "subject"}
	fx.mustAccept(fx.do("edit activity/report done=true"))
	fx.mustAccept(fx.doAs(2, 0, "edit activity/report done=true"))
	first := "1970-01-31 1970-01-31T07:00:00.000Z true Report"
	fx.wantRows("activity", taskFields, first, "1970-02-28 1970-02-28T07:00:00.000Z  Report")
	fx.setClock(24 * 62)
	fx.mustAccept(fx.do("create activity/visit kind=task subject=Visit at=1970-01-01T08:00:00Z due_date=1970-01-02 repeat=workdays"))
	fx.mustAccept(fx.do("edit activity/visit done=true"))
	fx.wantRows("activity", taskFields, "1970-01-02  true Visit", first, "1970-02-28 1970-02-28T07:00:00.000Z  Report", "1970-03-04   Visit")
}

// A reminder keeps its local time across the start of daylight saving time.
func TestBusiness_ATaskKeepsItsTimeOfDay(t *testing.T) {
	fx := newFixture(t)
	fx.mustAccept(fx.do("create user/ana name=Ana email=ana@example.com clock_changes=+01:00_1970-03-29T01:00Z+02:00",
		"create user/bob name=Bob email=bob@example.com clock_changes=CET"))
	const schedule = " at=1970-03-27T08:00:00Z due_date=1970-03-27 remind_at=1970-03-27T08:00:00Z repeat=weekly"
	for _, user := range []string{"ana", "bob"} {
		fx.mustAccept(fx.do("create activity/" + user + " kind=task subject=" + user + " owner=" + user + schedule))
		fx.mustAccept(fx.do("edit activity/" + user + " done=true"))
	}
	fx.wantRows("activity", []string{"subject", "remind_at"},
		"ana 1970-03-27T08:00:00.000Z", "ana 1970-04-03T07:00:00.000Z",
		"bob 1970-03-27T08:00:00.000Z", "bob 1970-04-03T08:00:00.000Z")
}

func TestBusiness_MovedCaseUsesNewAccountSLA(t *testing.T) {
	fx := newSLAFixture(t)
	fx.mustAccept(fx.do("create service_level/gold code=gold respond_minutes=20"))
	fx.mustAccept(fx.do("create account/best name=Best service_level=gold"))
	fx.setClock(10)
	fx.mustAccept(fx.do("create case/1 subject=1 account=acme"))
	fx.mustAccept(fx.do("edit case/1 account=best"))
	fx.want("case/1", "respond_by=1970-01-01T10:20:00.000Z")
}

// Offline edits from a node with a slow clock must not make the paused time negative.
func TestBusiness_PausedTimeIsNeverNegative(t *testing.T) {
	fx := newSLAFixture(t)
	fx.setClock(9)
	fx.mustAccept(fx.do("create case/1 subject=1 account=acme"))
	fx.setClock(12)
	fx.mustAccept(fx.do("edit case/1 status=pending"))
	fx.setClock(11)
	fx.mustAccept(fx.do("edit case/1 status=assigned"))
	fx.want("case/1", "paused_minutes=0")
}

func TestBusiness_RejectsOutOfRangeSLATarget(t *testing.T) {
	fx := newSLAFixture(t)
	for _, minutes := range []string{"-1", "527041", "9223372036854775807"} {
		out := fx.do("edit service_level/standard resolve_minutes=" + minutes)
		if out.Kind != crm.Rejected || !strings.Contains(out.Message, "resolve_minutes") {
			t.Errorf("%s minutes: got %v %s, want a rejection that names resolve_minutes", minutes, out.Kind, out.Message)
		}
	}
}

// A site cannot modify another territory's case by logging a response to it.
func TestBusiness_ResponseNeedsWritableCase(t *testing.T) {
	fx := newSLAFixture(t)
	fx.createTerritories("home", "north")
	fx.mustAccept(fx.do("create account/far name=Far territory=north", "create case/far subject=Far account=far"))
	fx.writable = func(at crm.TerritoryID) bool { return at == crm.FirstTerritory }
	fx.wantRejected(fx.do("create activity/1 kind=call direction=out case=far at=1970-01-01T09:30:00Z"), crm.CodeTerritory, "does not hold")
	fx.want("case/far", "responded_at=")
	fx.writable = nil
	fx.mustAccept(fx.do("create activity/2 kind=call direction=out case=far at=1970-01-01T09:30:00Z"))
	fx.want("case/far", "responded_at=1970-01-01T09:30:00.000Z")
}
