package derive_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
)

// texts returns the fields of the entity's records, in order of their first field.
func (o *office) texts(entity string, fields ...string) (out []string) {
	o.Helper()
	e := o.schema.Entity(entity)
	o.view(func(tx *store.Tx) {
		for r, err := range tx.Scan(e.ID) {
			if err != nil {
				o.Fatal(err)
			}
			var parts []string
			for _, name := range fields {
				parts = append(parts, r.Value(e.Field(name).ID).String())
			}
			if !r.Deleted {
				out = append(out, strings.Join(parts, " "))
			}
		}
	})
	slices.Sort(out)
	return out
}

func (o *office) wantTexts(entity string, fields []string, want ...string) {
	o.Helper()
	if got := o.texts(entity, fields...); !slices.Equal(got, want) {
		o.Errorf("%s: %q, want %q", entity, got, want)
	}
}

func newSales(t *testing.T) *office {
	o := newOffice(t)
	o.must(o.decide(1, crm.Pending, catalog.Records("founder").Ops...))
	return o
}

// A test edit is a second after the one before it.
func TestBusiness_NotesHowAnOpportunityMoves(t *testing.T) {
	o := newSales(t)
	o.must(o.do("create opportunity/o name=Clocks account=acme amount=100_EUR"))
	o.want("opportunity/o", "stage=Prospecting", "probability=10", "forecast_category=Pipeline")
	o.wantTexts("stage_change", []string{"to_stage"})
	o.must(o.do("create account/other name=Other"))
	o.must(o.do("edit opportunity/o stage=Qualification"))
	o.must(o.doAs(2, crm.Pending, "edit opportunity/o stage=Closed_Won amount=90_EUR"))
	o.want("opportunity/o", "probability=100", "forecast_category=Closed")
	o.wantTexts("stage_change", []string{"from_stage", "to_stage", "stayed_seconds", "amount", "created_by"},
		"Prospecting Qualification 2 100 EUR clerk1", "Qualification Closed Won 1 90 EUR clerk2")
	o.must(o.do("edit opportunity/o description=done"))
	if n := len(o.texts("stage_change", "to_stage")); n != 2 {
		t.Errorf("an edit that moves nothing left a stage change: %d", n)
	}
	o.must(o.do("delete opportunity/o"))
	o.wantTexts("stage_change", []string{"to_stage"})
}

// What somebody has entered stands until the outcome is known.
func TestBusiness_ChancesFollowTheStage(t *testing.T) {
	o := newSales(t)
	o.must(o.do("create opportunity/o name=Clocks account=acme probability=65"))
	o.must(o.do("edit opportunity/o stage=Qualification"))
	o.want("opportunity/o", "probability=65", "forecast_category=Pipeline")
	o.must(o.do("edit opportunity/o probability="))
	o.want("opportunity/o", "probability=10")
	o.must(o.do("edit opportunity/o probability=65", "edit opportunity/o stage=Closed_Lost"))
	o.want("opportunity/o", "probability=0", "forecast_category=Omitted")

	o.must(o.do("create pipeline/renewals name=Renewals", "create stage/1 pipeline=renewals name=Prospecting probability=80 forecast_category=Forecast"))
	o.must(o.do("create opportunity/r name=Renewal account=acme pipeline=renewals"))
	o.want("opportunity/r", "probability=80", "forecast_category=Forecast")
	o.must(o.do("edit opportunity/r stage=Qualification"))
	o.want("opportunity/r", "probability=80")
	o.must(o.do("edit opportunity/r pipeline="))
	o.want("opportunity/r", "probability=10")
}

func TestBusiness_AnOpportunityIsWorthItsLines(t *testing.T) {
	o := newSales(t)
	o.must(o.do("create opportunity/o name=Clocks account=acme amount=100_EUR"))
	o.must(o.do("create opportunity_line/1 opportunity=o quantity=3"))
	o.want("opportunity/o", "amount=100_EUR")
	o.must(o.do("create opportunity_line/2 opportunity=o quantity=3 unit_price=19.99_EUR discount=0.1 tax_rate=20"))
	o.want("opportunity/o", "amount=53.97_EUR")
	o.must(o.do("edit opportunity/o amount=1_EUR"))
	o.want("opportunity/o", "amount=53.97_EUR")
}

func TestBusiness_SaysWhatAnAnswerMeans(t *testing.T) {
	o := newOffice(t)
	for i, c := range []struct{ answer, want string }{
		{"kind=nps score=10", "promoter"}, {"kind=nps score=9", "promoter"}, {"kind=nps score=8", "passive"}, {"kind=nps score=6", "detractor"}, {"kind=nps score=0", "detractor"},
		{"score=5", "satisfied"}, {"score=3", "neutral"}, {"score=2", "dissatisfied"}, {"kind=review score=2", ""}, {"kind=nps", ""},
	} {
		name := fmt.Sprint("feedback/", i)
		o.must(o.do("create " + name + " account=acme given_at=2026-01-05T10:00:00Z " + c.answer))
		o.want(name, "standing="+c.want)
	}
}
