package integration

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app/analytics"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/store"
)

var dealModel = api.ModelDefinition{
	Name:     "deals",
	Kind:     "score",
	Settings: map[string]string{"entity": "opportunity", "fields": "lead_source,amount,type,stage,probability"},
}

// importClosedDeals adds 96 deals to a territory that the branch does not hold. Referrals and small deals are won more
// often. One account has 12 of the deals, with a type of its own.
func importClosedDeals(t *testing.T, hq *servertest.Node) {
	_, err := hq.Client.Territories().Add(t.Context(), "nordics", "Nordics", 0)
	must(t, err)
	rows := "name,account.name,account.territory,type,lead_source,amount,close_date,stage\n"
	for i := range 96 {
		dealType, stage := "New", "Closed Lost"
		if i < 12 {
			dealType = "Fjordkraft renewal"
		}
		if i/2%4 <= 2*(i%2) {
			stage = "Closed Won"
		}
		source, amount := []string{"Web", "Referral"}[i%2], 1000+i/2%4*1000
		closeDate := time.Now().AddDate(0, 0, i-100).Format(time.DateOnly)
		rows += fmt.Sprintf("Fjordkraft deal,Fjordkraft %d,nordics,%s,%s,%d EUR,%s,%s\n",
			max(i, 11), dealType, source, amount, closeDate, stage)
	}
	spec := api.ImportSpec{Entity: "opportunity", CreateLinks: []string{"account"}, KeyFrom: []string{"close_date"}}
	servertest.WantJob(t, hq.Jobs(), servertest.AwaitJob(t, hq.Jobs(), servertest.ImportCSV(t, hq.Jobs(), spec, rows).ID),
		api.JobDone, api.JobCounts{Created: 96, Linked: 85})
}

func awaitModel(t *testing.T, n *servertest.Node, name string) api.Model {
	t.Helper()
	m, err := n.Client.Models().Await(t.Context(), name)
	must(t, err)
	return m
}

func saveModel(t *testing.T, n *servertest.Node, def api.ModelDefinition) api.Model {
	t.Helper()
	_, err := n.Client.Models().Save(t.Context(), def)
	must(t, err)
	return awaitModel(t, n, def.Name)
}

func dealScores(t *testing.T, cl *client.Client, id string, want int) []api.ModelScore {
	t.Helper()
	scores, _, err := cl.Analytics().RecordScores(t.Context(), "opportunity", id)
	if err != nil || len(scores) != want {
		t.Fatalf("got %+v, %v, want %d scores", scores, err, want)
	}
	return scores
}

func TestModels_BranchScoresOfflineWithoutForeignRows(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		ctx := t.Context()
		hq, branch := servertest.NewPair(t)
		importClosedDeals(t, hq)
		hq.Create(t, "exchange_rate", api.Fields{"base": "EUR", "currency": "USD", "valid_from": "1999-01-01", "rate": "2"})
		if m := saveModel(t, hq, dealModel); m.Error != "" || m.Fit.Records != 96 || !m.Fit.Backtest.BeatsBaseline() {
			t.Fatalf("got %+v", m)
		}
		if got, _, err := hq.Client.Analytics().Scores(ctx, api.ScoreQuery{Entity: "opportunity", Filter: `type == "New"`}); got.Evaluation.Records != 84 {
			t.Errorf("with a filter: got %+v, %v, want 84 records", got, err)
		}
		token, err := branch.Client.Users().CreateToken(ctx, "user", branch.AddSalesUser(t, hq, "sam@example.com"))
		must(t, err)
		sales := &client.Client{BaseURL: branch.Client.BaseURL, Token: token.Token}
		hq.Stop()
		branch.AwaitConnected(t, false)

		servertest.WantNoLeaks(t, branch.Settings.Dir, "Fjordkraft")
		if p := awaitModel(t, branch, "deals").Parameters; strings.Contains(p, "Fjordkraft") || !strings.Contains(p, "Referral") {
			t.Errorf("parameters: %s", p)
		}
		_, _, err = sales.Analytics().Scores(ctx, api.ScoreQuery{Entity: "opportunity"})
		servertest.WantCode(t, err, "insufficient_data")

		create := func(amount any) string {
			return branch.Create(t, "opportunity", api.Fields{"name": "Pumps", "lead_source": "Web", "amount": amount})
		}
		id, dollars, _ := create("2000 EUR"), create("4000 USD"), create(nil)
		before := *dealScores(t, sales, id, 1)[0].Score
		if got := *dealScores(t, sales, dollars, 1)[0].Score; got != before {
			t.Errorf("the same amount scores %v in dollars and %v in euros", got, before)
		}
		branch.Patch(t, "opportunity", id, api.Fields{"lead_source": "Referral"})
		if got := dealScores(t, sales, id, 1)[0]; *got.Score < before+0.3 || got.Reasons[0].Value != "Referral" {
			t.Errorf("the score went from %v to %v because of %v", before, *got.Score, got.Reasons)
		}
		list, _, err := sales.Analytics().Scores(ctx, api.ScoreQuery{Model: "deals"})
		if err != nil || len(list.Items) != 3 || list.Items[0].ID != id || fmt.Sprint(list.Evaluation.Fields[3:]) != "[{probability leak 0} {stage leak 0}]" {
			t.Fatalf("got %+v, %v", list, err)
		}
		for _, item := range list.Items {
			if got := *dealScores(t, sales, item.ID, 1)[0].Score; math.Abs(got-item.Score) > 1e-12 {
				t.Errorf("the page has %v, and the list %+v", got, item)
			}
		}
		branch.WantAuditEvent(t, "analytics.scores", id)
		if got := dealScores(t, sales, create("5 GBP"), 1)[0]; got.Score != nil || !strings.Contains(got.Error, "exchange rate") {
			t.Errorf("without a rate: %+v", got)
		}
		branch.Patch(t, "opportunity", id, api.Fields{"stage": "Closed Lost"})
		dealScores(t, sales, id, 0)

		_, err = branch.Client.Models().Save(ctx, dealModel)
		servertest.WantCode(t, err, crm.CodeNotFound)
		forged := crm.Request{Actor: "admin", Intent: "model.save"}
		_, err = branch.Backend().Read(ctx, crm.Consistency{Level: crm.Local}, func(rd *store.Reader) error {
			models, err := rd.UnrestrictedRecords(crm.EntityModel)
			queue.Update(rd, &forged, models[0], queue.Values{crm.ModelParameters: crm.FileValue([]byte("forged"))})
			return err
		})
		must(t, err)
		_, err = branch.Backend().Commit(ctx, forged) // test/hostile checks that the masters refuse it too
		servertest.WantCode(t, err, crm.CodeForbidden)
	})
}

func TestModels_RefitAndKeepTheLastGoodParameters(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		var clock servertest.Clock
		hq, branch := servertest.NewPair(t, servertest.WithClock(&clock))
		branch.Stop()
		ctx, models := t.Context(), hq.Client.Models()
		afterDays := func(days time.Duration, wantFits int) api.Model {
			t.Helper()
			clock.Advance(days * 24 * time.Hour)
			servertest.PassTime(5 * time.Second)
			m := awaitModel(t, hq, "deals")
			if len(m.History) != wantFits {
				t.Fatalf("got %+v, want %d fits", m, wantFits)
			}
			return m
		}
		if m := saveModel(t, hq, dealModel); m.Fit != nil || !strings.Contains(m.Error, "at least 20") {
			t.Errorf("without data: %+v", m)
		}
		_, _, err := hq.Client.Analytics().Scores(ctx, api.ScoreQuery{Model: "deals"})
		servertest.WantCode(t, err, analytics.CodeModelNotFitted)
		importClosedDeals(t, hq)
		afterDays(1, 2)
		afterDays(6, 2)
		good := afterDays(1, 3)

		hq.Create(t, "opportunity", api.Fields{"name": "No rate", "stage": "Closed Won", "amount": "5 GBP"})
		_, err = models.Refit(ctx, "deals")
		must(t, err)
		if m := afterDays(0, 4); !strings.Contains(m.Error, "GBP") || !m.Fit.At.Equal(good.Fit.At) || m.Parameters != good.Parameters {
			t.Errorf("after a failed refit: %+v", m)
		}
		testModelPermissions(t, hq)

		leadModel := api.ModelDefinition{Name: "deals", Kind: "score", Settings: map[string]string{"entity": "lead"}}
		if m := saveModel(t, hq, leadModel); m.Parameters != "" || len(m.History) != 1 {
			t.Errorf("after a change of the settings: %+v", m)
		}
		badSettings := [][2]string{
			{"fields", "account"}, {"fields", "account.name"}, {"fields", "contact.email"}, {"date", "amount"},
			{"outcome", "amount >"}, {"as_of", "soon"}, {"currency", "euro"}, {"entity", "account"}, {"color", "red"},
		}
		for _, bad := range badSettings {
			_, err := models.Save(ctx, api.ModelDefinition{Name: "bad", Kind: "score", Settings: map[string]string{"entity": "opportunity", bad[0]: bad[1]}})
			servertest.WantCode(t, err, crm.CodeInvalid)
		}
		must(t, models.Remove(ctx, "deals"))
		servertest.WantCode(t, models.Remove(ctx, "deals"), crm.CodeNotFound)
		saveModel(t, hq, dealModel)
	})
}

func testModelPermissions(t *testing.T, hq *servertest.Node) {
	ctx := t.Context()
	oslo := hq.Create(t, "account", api.Fields{"name": "Oslo", "territory": "nordics"})
	open := hq.Create(t, "opportunity", api.Fields{"name": "Open", "account": oslo})
	dealScores(t, hq.Client, open, 1)

	_, manager := hq.AddUser(t, "manager", "lisbon")
	if list, _, err := manager.Analytics().Scores(ctx, api.ScoreQuery{Model: "deals"}); err != nil || list.Total != 0 {
		t.Errorf("a manager of another territory got %+v, %v", list, err)
	}
	_, _, err := manager.Analytics().RecordScores(ctx, "opportunity", open)
	servertest.WantCode(t, err, crm.CodeNotFound)
	_, err = manager.Models().Save(ctx, dealModel)
	servertest.WantCode(t, err, crm.CodeForbidden)

	hq.Create(t, "permission", api.Fields{"role": "intern", "entity": "opportunity", "read": "all", "hidden": []string{"amount"}})
	_, intern := hq.AddUser(t, "intern", "lisbon")
	dealScores(t, intern, open, 0)
	_, err = intern.Models().Get(ctx, "deals")
	servertest.WantCode(t, err, crm.CodeNotFound)
	_, _, err = intern.Analytics().Scores(ctx, api.ScoreQuery{Model: "deals"})
	servertest.WantCode(t, err, crm.CodeNotFound)
	if list, err := intern.Models().List(ctx); err != nil || len(list.Items) > 0 || list.CanManage {
		t.Errorf("with a hidden input: %+v, %v", list, err)
	}
}
