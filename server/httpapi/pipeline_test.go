package httpapi_test

import (
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

// The history has only entered values, which are those that undo and conflict detection cover.
func TestPipeline_MoveEntersTheStage(t *testing.T) {
	t.Parallel()
	s := newRBACServer(t)
	for _, name := range []string{"Fitting", "Repairs"} {
		s.mustCreate(t, "stage", api.Fields{"name": "Visit", "pipeline": s.mustCreate(t, "pipeline", api.Fields{"name": name}).Item.ID})
	}
	deal := "/api/v1/opportunity/" + s.create(t, "system", "opportunity", `{"name":"Ovens","stage":"Negotiation"}`)
	s.do(t, "system", "PATCH", deal, `{"pipeline":"Fitting"}`, 200)
	if got := s.do(t, "system", "GET", deal+"/history", "", 200); !strings.Contains(got, `"to":"Visit"`) {
		t.Errorf("the history lacks the stage: %s", got)
	}
	if got := s.do(t, "system", "POST", "/api/v1/opportunity", `{"name":"Hobs","stage":"Visit"}`, 400); !strings.Contains(got, "Fitting, Repairs") {
		t.Errorf("the error does not list the pipelines: %s", got)
	}
}

func TestPipeline_TemplateShowsTheCurrentName(t *testing.T) {
	t.Parallel()
	s := newRBACServer(t)
	body := `{"entity":"opportunity","html":"In {{ stage }}","record":"` + s.create(t, "system", "opportunity", `{"name":"Ovens"}`) + `"}`
	s.do(t, "system", "PATCH", "/api/v1/stage/"+catalog.ProspectingStage.String(), `{"name":"Visit"}`, 200)
	if got := s.do(t, "system", "POST", "/api/v1/message_template/preview", body, 200); !strings.Contains(got, "In Visit") {
		t.Errorf("got %s", got)
	}
}

func TestPipeline_OrderingAQuoteWinsItsOpenDeal(t *testing.T) {
	t.Parallel()
	s := newRBACServer(t)
	account := s.create(t, "system", "account", `{"name":"Ovens Ltd"}`)
	for stage, want := range map[string]string{
		"Proposal":    `"stage":"Closed Won","amount":{"amount":"200.00","currency":"EUR"},"close_date":"2026-11-21"`,
		"Closed Lost": `"stage":"Closed Lost","amount":{"amount":"900.00","currency":"EUR"},"close_date":null`,
	} {
		deal := s.create(t, "system", "opportunity", `{"name":"Ovens","account":%q,"stage":%q,"amount":"900.00 EUR"}`, account, stage)
		quote := s.create(t, "system", "quote", `{"account":%q,"opportunity":%q,"quote_date":"2026-11-01","currency":"EUR"}`, account, deal)
		s.create(t, "system", "quote_line", `{"quote":%q,"quantity":"2","unit_price":"100 EUR","tax_rate":"20"}`, quote)
		if status, body := s.request("system", "POST", "/api/v1/quote/"+quote+"/order", `{}`); status >= 300 {
			t.Fatal(body)
		}
		if got := s.do(t, "system", "GET", "/api/v1/opportunity/"+deal+"?fields=stage,amount,close_date", "", 200); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestPipeline_Next30DaysIncludeDay30(t *testing.T) {
	t.Parallel()
	s := newRBACServer(t)
	for _, day := range []string{"2026-11-20", "2026-11-21", "2026-12-21", "2026-12-22"} {
		s.create(t, "system", "opportunity", `{"name":"Ovens","close_date":%q}`, day)
	}
	got := s.do(t, "system", "GET", "/api/v1/reports?entity=opportunity&measure=count&period=close_date:next_30_days", "", 200)
	if !strings.Contains(got, `"rows":[[2]]`) {
		t.Errorf("got %s, want 2 opportunities", got)
	}
}
