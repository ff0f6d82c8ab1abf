package derive_test

import (
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// newPipelineFixture adds a second pipeline, with the opportunity o in its first stage.
func newPipelineFixture(t *testing.T) *fixture {
	fx := newSalesFixture(t)
	fx.mustAccept(fx.do("create pipeline/p name=Fitting",
		"create stage/won pipeline=p name=Fitted result=won position=1", "create stage/proposal pipeline=p name=Proposal position=3",
		"create stage/visit pipeline=p name=Visit position=2", "create stage/lost pipeline=p name=Dropped result=lost"))
	fx.mustAccept(fx.do("create opportunity/o name=Ovens account=acme pipeline=Fitting"))
	return fx
}

// wantStage checks the pipeline, stage and result of the opportunity o.
func (fx *fixture) wantStage(want string) {
	fx.Helper()
	e, got := fx.schema.Entity("opportunity"), []string(nil)
	fx.view(func(tx *store.Tx) {
		r, err := tx.Record(e.ID, fx.id("opportunity/o"))
		if err != nil {
			fx.Fatal(err)
		}
		for _, f := range []*crm.Field{e.Field("pipeline"), e.Field("stage"), e.Field("result")} {
			got = append(got, f.Display(r.Value(f.ID)).Str())
		}
	})
	if strings.Join(got, " ") != want {
		fx.Errorf("got %q, want %q", got, want)
	}
}

func TestPipeline_OwnsItsStages(t *testing.T) {
	fx := newPipelineFixture(t)
	fx.wantStage("Fitting Visit open")
	fx.want("opportunity/o", "forecast_category=Pipeline")
	for edit, want := range map[string]string{
		"edit opportunity/o stage=Negotiation": "one of: Fitted, Visit, Proposal, Dropped",
		"edit opportunity/o stage=":            "must not be empty",
		"edit stage/proposal name=VISIT":       "already in use",
		"edit stage/visit result=won":          "while it has opportunities",
		"delete stage/visit":                   "still in use",
		"delete pipeline/p":                    "still in use",
	} {
		if out := fx.do(edit); out.Kind != crm.Rejected || !strings.Contains(out.Message, want) {
			t.Errorf("%s: got %+v, want a rejection with %q", edit, out, want)
		}
	}
	for _, step := range [][2]string{
		{"edit opportunity/o stage=Proposal; delete stage/visit", "Fitting Proposal open"},
		{"edit opportunity/o pipeline=Sales", "Sales Proposal open"},
		{"edit opportunity/o stage=Closed_Won", "Sales Closed Won won"},
		{"edit opportunity/o pipeline=Fitting", "Fitting Fitted won"},
		{"edit stage/won name=Dropped; edit stage/lost name=Fitted", "Fitting Dropped won"},
		{"edit stage/won name=Done; create stage/new pipeline=p name=Dropped", "Fitting Done won"},
		{"edit opportunity/o stage=Dropped", "Fitting Dropped open"},
		{"edit stage/new name=Paused", "Fitting Paused open"},
		{"edit opportunity/o stage=Dropped", "Fitting Paused open"},
		{"delete opportunity/o; delete stage/new", "Fitting Dropped open"},
		{"restore opportunity/o", "Fitting Proposal open"},
	} {
		fx.mustAccept(fx.do(strings.Split(step[0], "; ")...))
		fx.wantStage(step[1])
	}
}

func TestPipeline_OfflineEdit(t *testing.T) {
	for _, tc := range []struct {
		meanwhile, want string
		outcome         crm.OutcomeKind
	}{
		{"edit stage/won name=Done; edit pipeline/p name=Works", "Works Done won", crm.Accepted},
		{"edit stage/won name=Done; edit stage/proposal name=Fitted", "Fitting Done won", crm.Accepted},
		{"delete stage/won", "Fitting Visit open", crm.Parked},
		{"delete stage/won; create stage/new pipeline=p name=Fitted", "Fitting Visit open", crm.Parked},
		{"delete stage/won, then create stage/new pipeline=p name=Fitted", "Fitting Visit open", crm.Parked},
		{"edit opportunity/o stage=Dropped", "Fitting Dropped lost", crm.Parked},
		{"edit opportunity/o pipeline=Sales", "Sales Prospecting open", crm.Parked},
	} {
		t.Run(tc.meanwhile, func(t *testing.T) {
			fx := newPipelineFixture(t)
			seen, edit := fx.headRev(), fx.op("edit opportunity/o stage=Fitted next_step=Bill")
			for edits := range strings.SplitSeq(tc.meanwhile, ", then ") {
				fx.mustAccept(fx.do(strings.Split(edits, "; ")...))
			}
			fx.site = "lisbon"
			if out := fx.decide(2, seen, edit); out.Kind != tc.outcome || out.Kind == crm.Parked && !strings.Contains(out.Message, `"Fitted"`) {
				t.Errorf("got %+v, want %v", out, tc.outcome)
			}
			fx.wantStage(tc.want)
			fx.want("opportunity/o", "next_step=Bill")
		})
	}
}
