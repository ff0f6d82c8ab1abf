package httpapi

import (
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

// The history has only entered values, which are those that undo and conflict detection cover.
func TestPipeline_MoveEntersTheStage(t *testing.T) {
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
	s := newRBACServer(t)
	body := `{"entity":"opportunity","html":"In {{ stage }}","record":"` + s.create(t, "system", "opportunity", `{"name":"Ovens"}`) + `"}`
	s.do(t, "system", "PATCH", "/api/v1/stage/"+catalog.ProspectingStage.String(), `{"name":"Visit"}`, 200)
	if got := s.do(t, "system", "POST", "/api/v1/message_template/preview", body, 200); !strings.Contains(got, "In Visit") {
		t.Errorf("got %s", got)
	}
}
