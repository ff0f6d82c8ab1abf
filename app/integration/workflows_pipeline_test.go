package integration

import (
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

func TestPipeline_RenameReachesEveryReader(t *testing.T) {
	t.Parallel()
	n, ctx := servertest.NewMaster(t), t.Context()
	n.ApplyWorkflow(t, `{name: offered, entity: opportunity, trigger: {type: matches, condition: stage == "Proposal"},
  steps: [{type: create, entity: activity, set: {subject: "Now in {{ stage }}"}}]}`)
	id := n.Create(t, "opportunity", api.Fields{"name": "Ovens"})
	n.Patch(t, "stage", catalog.ProspectingStage.String(), api.Fields{"name": "Visit"})
	n.Patch(t, "stage", catalog.ProposalStage.String(), api.Fields{"name": "Offer"})
	before, err := n.Client.Events().Page(ctx, client.EventQuery{})
	must(t, err)
	n.Patch(t, "stage", catalog.ProspectingStage.String(), api.Fields{"name": "First visit"})
	n.Patch(t, "opportunity", id, api.Fields{"stage": "Offer"})

	servertest.AwaitRuns(t, n.Client, "opportunity", id, "offered done create")
	n.WantColumn(t, "activity", "", "subject", "Now in Offer")
	n.WantColumn(t, "stage_change", "", "from_stage", "First visit")

	events, err := n.Client.Events().Page(ctx, client.EventQuery{After: before.Next, Limit: 1000})
	must(t, err)
	updates := slices.DeleteFunc(events.Items, func(e api.Event) bool { return e.Record != id || e.Type != "updated" })
	if len(updates) != 1 || !slices.Contains(updates[0].Fields, "stage") {
		t.Errorf("got the events %+v, want one for the move and none for the rename", updates)
	}

	var file strings.Builder
	must(t, n.Client.Exports().Records(ctx, "opportunity", client.Export{}, &file))
	job := servertest.ImportCSV(t, n.Jobs(), api.ImportSpec{Entity: "opportunity"}, file.String())
	if !strings.Contains(file.String(), ",Offer,") || job.Counts != (api.JobCounts{Unchanged: 1}) {
		t.Errorf("got %+v from importing\n%s", job.Counts, &file)
	}
}
