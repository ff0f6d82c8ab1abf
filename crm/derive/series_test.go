package derive_test

import (
	"strings"
	"testing"
)

func TestBusiness_SeriesCountsFromItsFirstDate(t *testing.T) {
	for _, c := range []struct {
		name, fields string
		steps        []string // an edit of the open occurrence before it is completed, then ">" and a field of the next
	}{
		{"month end", "repeat=monthly due_date=2037-01-31", []string{">due_date=2037-02-28", ">due_date=2037-03-31", ">due_date=2037-04-30"}},
		{"leap day", "repeat=yearly due_date=2036-02-29",
			[]string{">due_date=2037-02-28", ">due_date=2038-02-28", ">due_date=2039-02-28", ">due_date=2040-02-29"}},
		{"weekdays", "repeat=workdays due_date=2037-01-01", []string{">due_date=2037-01-02", ">due_date=2037-01-05"}},
		{"postponed", "repeat=monthly due_date=2037-01-31", []string{"due_date=2037-02-03>due_date=2037-02-28", "due_date=2037-04-02>due_date=2037-04-30"}},
		{"brought forward", "repeat=weekly due_date=2037-01-05",
			[]string{"due_date=2037-01-02>due_date=2037-01-12", "due_date=2037-01-09>due_date=2037-01-19"}},
		{"brought forward by a whole period", "repeat=monthly due_date=2038-01-31", []string{"due_date=2037-01-15>due_date=2037-02-15"}},
		{"new frequency", "repeat=monthly due_date=2037-01-31", []string{">due_date=2037-02-28", "repeat=weekly>due_date=2037-03-07"}},
		{"new first date", "repeat=monthly due_date=2037-01-31", []string{"repeat_from=2037-03-15>due_date=2037-03-15", ">due_date=2037-04-15"}},
		{"created in the middle", "repeat=monthly repeat_from=2036-12-31 due_date=2037-02-28", []string{">due_date=2037-03-31"}},
		{"repeats later", "due_date=2037-01-31", []string{"repeat=monthly>due_date=2037-02-28", ">due_date=2037-03-31"}},
		{"reminder", "repeat=weekly due_date=2037-01-05 remind_at=2037-01-04T08:00:00Z", []string{"due_date=2037-01-07>remind_at=2037-01-11T08:00:00.000Z",
			"due_date=2037-01-14 remind_at=2037-01-13T08:00:00Z>remind_at=2037-01-18T08:00:00.000Z"}},
		{"end time", "repeat=daily due_date=2037-01-01 ends_at=2037-01-01T11:00:00Z", []string{">ends_at=2037-01-02T11:00:00.000Z"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			fx := newFixture(t)
			fx.mustAccept(fx.do("create activity/t kind=task at=2037-01-01T10:00:00Z " + c.fields))
			for _, step := range c.steps {
				edit, want, _ := strings.Cut(step, ">")
				fx.mustAccept(fx.do("edit activity/t " + edit))
				seen := fx.headRev()
				fx.mustAccept(fx.doAs(2, seen, "edit activity/t done=true"))
				fx.mustAccept(fx.doAs(3, seen, "edit activity/t done=true"))
				fx.fixedIDs["activity/t"] = fx.id("activity/t").Derive("next")
				fx.want("activity/t", want)
			}
			if got := len(fx.rows("activity", "due_date")); got != len(c.steps)+1 {
				t.Errorf("got %d occurrences, want %d", got, len(c.steps)+1)
			}
		})
	}
}

// At 20:00 UTC on January 9, it is already January 10 in Sydney.
func TestBusiness_LateTaskSkipsDaysThatEndedForItsOwner(t *testing.T) {
	fx := newFixture(t)
	fx.mustAccept(fx.do("create user/ana name=Ana email=ana@example.com clock_changes=+11:00",
		"create activity/t kind=task owner=ana at=1970-01-01T10:00:00Z due_date=1970-01-02 repeat=daily"))
	fx.setClock(8*24 + 20)
	fx.mustAccept(fx.do("edit activity/t done=true"))
	fx.wantRows("activity", []string{"due_date"}, "1970-01-02", "1970-01-10")
}

func TestBusiness_LateTaskUsesTheAuthorsDateIfItsOwnerHasNoZone(t *testing.T) {
	fx := newFixture(t)
	fx.mustAccept(fx.do("create user/ana name=Ana email=ana@example.com",
		"create activity/t kind=task owner=ana at=1970-01-01T10:00:00Z due_date=1970-01-02 repeat=daily"))
	fx.setClock(8*24 + 20)
	fx.utcOffset = 11 * 60
	fx.mustAccept(fx.do("edit activity/t done=true"))
	fx.wantRows("activity", []string{"due_date"}, "1970-01-02", "1970-01-10")
}
