package derive_test

import (
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// at has the next edit made so many hours after midnight of Thursday, 1 January 1970.
func (o *office) at(hours float64) { o.seq = crm.Seq(hours*3600) - 1 }

func newDesk(t *testing.T) *office {
	o := newOffice(t)
	o.must(o.do("create calendar/office name=Office hours=Mon-Fri_08:00-16:00 holidays=1970-01-06_Epiphany",
		"create queue/experts name=Experts",
		"create service_level/standard code=standard calendar=office respond_minutes=60 resolve_minutes=960 escalate_to=experts"))
	return o
}

// Waiting for the customer does not count, nights and holidays do not either.
func TestBusiness_ACaseIsToBeSolvedInWorkingTime(t *testing.T) {
	o := newDesk(t)
	o.at(7)
	o.must(o.do("create case/late subject=Late account=acme"))
	o.want("case/late", "respond_by=1970-01-01T09:00:00.000Z", "resolve_by=1970-01-02T16:00:00.000Z", "paused_minutes=0", "paused_at=")
	o.at(10)
	o.must(o.do("create activity/call kind=call direction=out case=late at=1970-01-01T09:30:00.000Z"))
	o.must(o.do("create activity/again kind=call direction=out case=late at=1970-01-01T09:40:00.000Z"))
	o.want("case/late", "responded_at=1970-01-01T09:30:00.000Z")
	o.at(12)
	o.must(o.do("edit case/late status=pending"))
	o.want("case/late", "resolve_by=", "paused_at=1970-01-01T12:00:00.000Z")
	o.at(24 + 10)
	o.must(o.do("edit case/late status=assigned"))
	o.want("case/late", "resolve_by=1970-01-05T14:00:00.000Z", "paused_minutes=360", "paused_at=")
	o.at(24 + 11)
	o.must(o.do("edit case/late status=closed"))
	o.want("case/late", "resolve_by=1970-01-05T14:00:00.000Z", "closed_at=1970-01-02T11:00:00.000Z")
	o.at(24 + 12)
	o.must(o.do("edit case/late status=assigned"))
	o.want("case/late", "resolve_by=1970-01-05T15:00:00.000Z", "closed_at=", "paused_minutes=420")
	o.must(o.do("edit case/late escalated=true"))
	o.want("case/late", "queue="+idOf("queue/experts").String())
}

func TestBusiness_TheMostSpecialServiceLevelCounts(t *testing.T) {
	o := newDesk(t)
	o.must(o.do("create service_level/urgent code=urgent respond_minutes=30", "create service_level/gold code=gold respond_minutes=20",
		"create service_level/both code=gold/urgent respond_minutes=10", "create account/best name=Best service_level=gold"))
	o.at(10)
	o.must(o.do("create case/1 subject=1 account=acme", "create case/2 subject=2 account=acme priority=urgent", "create case/3 subject=3 account=best", "create case/4 subject=4 account=best priority=urgent",
		"create case/5 subject=5"))
	for name, by := range map[string]string{"1": "11:00", "2": "10:30", "3": "10:20", "4": "10:10", "5": "11:00"} {
		o.want("case/"+name, "respond_by=1970-01-01T"+by+":00.000Z")
	}
	o.must(o.do("edit case/1 priority=urgent"))
	o.want("case/1", "respond_by=1970-01-01T10:30:00.000Z", "resolve_by=")
}

func TestBusiness_RefusesACalendarThatNobodyCanRead(t *testing.T) {
	o := newDesk(t)
	if out := o.do("edit calendar/office hours=nine_to_five"); out.Kind != crm.Rejected || out.Code != crm.CodeInvalid {
		t.Errorf("%v %s: %s", out.Kind, out.Code, out.Message)
	}
}

func TestBusiness_ATaskRepeats(t *testing.T) {
	o := newOffice(t)
	o.must(o.do("create activity/report kind=task subject=Report at=1970-01-01T08:00:00Z due_date=1970-01-31 remind_at=1970-01-31T07:00:00Z repeat=monthly repeat_until=1970-03-31 account=acme"))
	tasks := []string{"due_date", "remind_at", "done", "subject"}
	o.must(o.do("edit activity/report done=true"))
	o.must(o.doAs(2, 0, "edit activity/report done=true"))
	first := "1970-01-31 1970-01-31T07:00:00.000Z true Report"
	o.wantTexts("activity", tasks, first, "1970-02-28 1970-02-28T07:00:00.000Z  Report")
	o.at(24 * 62)
	o.must(o.do("create activity/visit kind=task subject=Visit at=1970-01-01T08:00:00Z due_date=1970-01-02 repeat=workdays"))
	o.must(o.do("edit activity/visit done=true"))
	o.wantTexts("activity", tasks, "1970-01-02  true Visit", first, "1970-02-28 1970-02-28T07:00:00.000Z  Report", "1970-03-04   Visit")
}

// Who is reminded at nine is reminded at nine also when summer time has begun.
func TestBusiness_ATaskKeepsItsTimeOfDay(t *testing.T) {
	o := newOffice(t)
	o.must(o.do("create user/ana name=Ana email=ana@example.com clock_changes=+01:00_1970-03-29T01:00Z+02:00", "create user/bob name=Bob email=bob@example.com clock_changes=CET"))
	for _, who := range []string{"ana", "bob"} {
		o.must(o.do("create activity/" + who + " kind=task subject=" + who + " owner=" + who + " at=1970-03-27T08:00:00Z due_date=1970-03-27 remind_at=1970-03-27T08:00:00Z repeat=weekly"))
		o.must(o.do("edit activity/" + who + " done=true"))
	}
	o.wantTexts("activity", []string{"subject", "remind_at"}, "ana 1970-03-27T08:00:00.000Z", "ana 1970-04-03T07:00:00.000Z", "bob 1970-03-27T08:00:00.000Z", "bob 1970-04-03T08:00:00.000Z")
}

func TestBusiness_ACaseThatMovesHasThePromiseOfItsNewCustomer(t *testing.T) {
	o := newDesk(t)
	o.must(o.do("create service_level/gold code=gold respond_minutes=20", "create account/best name=Best service_level=gold"))
	o.at(10)
	o.must(o.do("create case/1 subject=1 account=acme"))
	o.must(o.do("edit case/1 account=best"))
	o.want("case/1", "respond_by=1970-01-01T10:20:00.000Z")
}

// Two clerks offline, one with a slow clock: nobody has waited less than no time.
func TestBusiness_ACaseNeverWaitsBackwards(t *testing.T) {
	o := newDesk(t)
	o.at(9)
	o.must(o.do("create case/1 subject=1 account=acme"))
	o.at(12)
	o.must(o.do("edit case/1 status=pending"))
	o.at(11)
	o.must(o.do("edit case/1 status=assigned"))
	o.want("case/1", "paused_minutes=0")
}

func TestBusiness_RefusesAPromiseThatNobodyMeans(t *testing.T) {
	o := newDesk(t)
	for _, minutes := range []string{"-1", "527041", "9223372036854775807"} {
		if out := o.do("edit service_level/standard resolve_minutes=" + minutes); out.Kind != crm.Rejected || !strings.Contains(out.Message, "resolve_minutes") {
			t.Errorf("%s: %v %s", minutes, out.Kind, out.Message)
		}
	}
}

// A site cannot write into the cases of another by saying that it has answered them.
func TestBusiness_OnlyWhoHoldsACaseAnswersIt(t *testing.T) {
	o := newDesk(t)
	o.territories("home", "north")
	o.must(o.do("create account/far name=Far territory=north", "create case/far subject=Far account=far"))
	o.holds = func(at crm.TerritoryID) bool { return at == crm.FirstTerritory }
	o.must(o.do("create activity/1 kind=call direction=out case=far at=1970-01-01T09:30:00Z"))
	o.want("case/far", "responded_at=")
	o.holds = nil
	o.must(o.do("create activity/2 kind=call direction=out case=far at=1970-01-01T09:30:00Z"))
	o.want("case/far", "responded_at=1970-01-01T09:30:00.000Z")
}
