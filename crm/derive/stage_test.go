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

// rows returns the given fields of each live record as one string, sorted.
func (fx *fixture) rows(entity string, fields ...string) (out []string) {
	fx.Helper()
	e := fx.schema.Entity(entity)
	fx.view(func(tx *store.Tx) {
		for r, err := range tx.Scan(e.ID) {
			if err != nil {
				fx.Fatal(err)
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

func (fx *fixture) wantRows(entity string, fields []string, want ...string) {
	fx.Helper()
	if got := fx.rows(entity, fields...); !slices.Equal(got, want) {
		fx.Errorf("%s: %q, want %q", entity, got, want)
	}
}

func newSalesFixture(t *testing.T) *fixture {
	fx := newFixture(t)
	fx.mustAccept(fx.decide(1, crm.Pending, catalog.PipelineRequest("founder").Ops...))
	return fx
}

// The fixture advances the clock by one second per edit.
func TestBusiness_RecordsStageHistory(t *testing.T) {
	fx := newSalesFixture(t)
	fx.mustAccept(fx.do("create opportunity/o name=Clocks account=acme amount=100_EUR"))
	fx.want("opportunity/o", "stage=Prospecting", "probability=10", "forecast_category=Pipeline")
	fx.wantRows("stage_change", []string{"to_stage"})
	fx.mustAccept(fx.do("create account/other name=Other"))
	fx.mustAccept(fx.do("edit opportunity/o stage=Qualification"))
	fx.mustAccept(fx.doAs(2, crm.Pending, "edit opportunity/o stage=Closed_Won amount=90_EUR"))
	fx.want("opportunity/o", "probability=100", "forecast_category=Closed")
	fx.wantRows("stage_change", []string{"from_stage", "to_stage", "stayed_seconds", "amount", "created_by"},
		"Prospecting Qualification 2 100 EUR clerk1", "Qualification Closed Won 1 90 EUR clerk2")
	fx.mustAccept(fx.do("edit opportunity/o description=done"))
	if n := len(fx.rows("stage_change", "to_stage")); n != 2 {
		t.Errorf("got %d stage changes after an unrelated edit, want 2", n)
	}
	fx.mustAccept(fx.do("delete opportunity/o"))
	fx.wantRows("stage_change", []string{"to_stage"})
}

// An entered probability is kept until the opportunity is closed.
func TestBusiness_StageSetsProbability(t *testing.T) {
	fx := newSalesFixture(t)
	fx.mustAccept(fx.do("create opportunity/o name=Clocks account=acme probability=65"))
	fx.mustAccept(fx.do("edit opportunity/o stage=Qualification"))
	fx.want("opportunity/o", "probability=65", "forecast_category=Pipeline")
	fx.mustAccept(fx.do("edit opportunity/o probability="))
	fx.want("opportunity/o", "probability=25")
	fx.mustAccept(fx.do("edit opportunity/o probability=65", "edit opportunity/o stage=Closed_Lost"))
	fx.want("opportunity/o", "probability=0", "forecast_category=Omitted")

	fx.mustAccept(fx.do("create pipeline/renewals name=Renewals",
		"create stage/1 pipeline=renewals name=Prospecting probability=80 forecast_category=Forecast"))
	fx.mustAccept(fx.do("create opportunity/r name=Renewal account=acme pipeline=renewals"))
	fx.want("opportunity/r", "probability=80", "forecast_category=Forecast")
	fx.mustAccept(fx.do("edit opportunity/r pipeline=Sales"))
	fx.want("opportunity/r", "probability=10")
}

func TestBusiness_ImportedProbabilityFollowsStage(t *testing.T) {
	fx := newSalesFixture(t)
	fx.intent = "opportunity.import"
	fx.mustAccept(fx.do("create opportunity/usual name=Usual account=acme probability=10",
		"create opportunity/own name=Own account=acme probability=65"))
	fx.intent = crm.MigrationIntent("opportunity")
	fx.mustAccept(fx.do("create opportunity/migrated name=Migrated account=acme probability=20"))
	fx.intent = ""
	fx.want("opportunity/migrated", "probability=20")
	for name, want := range map[string]string{"usual": "25", "own": "65", "migrated": "25"} {
		fx.mustAccept(fx.do("edit opportunity/" + name + " stage=Qualification"))
		fx.want("opportunity/"+name, "probability="+want)
	}
}

func TestBusiness_OpportunityAmountSumsLines(t *testing.T) {
	fx := newSalesFixture(t)
	fx.mustAccept(fx.do("create opportunity/o name=Clocks account=acme amount=100_EUR"))
	fx.mustAccept(fx.do("create opportunity_line/1 opportunity=o quantity=3"))
	fx.want("opportunity/o", "amount=100_EUR")
	fx.mustAccept(fx.do("create opportunity_line/2 opportunity=o quantity=3 unit_price=19.99_EUR discount=10 tax_rate=20"))
	fx.want("opportunity/o", "amount=53.97_EUR")
	fx.mustAccept(fx.do("edit opportunity/o amount=1_EUR"))
	fx.want("opportunity/o", "amount=53.97_EUR")
}

func TestBusiness_ClassifiesFeedback(t *testing.T) {
	fx := newFixture(t)
	for i, c := range []struct{ answer, want string }{
		{"kind=nps score=10", "promoter"}, {"kind=nps score=9", "promoter"}, {"kind=nps score=8", "passive"},
		{"kind=nps score=6", "detractor"}, {"kind=nps score=0", "detractor"},
		{"score=5", "satisfied"}, {"score=3", "neutral"}, {"score=2", "dissatisfied"}, {"kind=review score=2", ""}, {"kind=nps", ""},
	} {
		name := fmt.Sprint("feedback/", i)
		fx.mustAccept(fx.do("create " + name + " account=acme given_at=2026-01-05T10:00:00Z " + c.answer))
		fx.want(name, "sentiment="+c.want)
	}
}

func TestBusiness_ErasedOpportunityIsLost(t *testing.T) {
	fx := newSalesFixture(t)
	fx.mustAccept(fx.do("create opportunity/roof name=Roof account=acme"))
	fx.mustAccept(fx.do("create erasure/e requested_at=1970-01-01T00:00:01Z emptied=opportunity:" + fx.id("opportunity/roof").String()))
	fx.want("opportunity/roof", "result=lost", "forecast_category=Omitted")
}
