package server

import (
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

func TestPipeline_RenameReachesEveryReader(t *testing.T) {
	t.Parallel()
	s, ctx := newTestSettings(t, t.TempDir()), t.Context()
	_, err := Init(ctx, InitOptions{Settings: s, Site: "hq"}, testEnv)
	must(t, err)
	n := startNode(t, s)
	eventually(t, n.app.Ready)
	n.applyWorkflow(t, `{name: offered, entity: opportunity, trigger: {type: matches, condition: stage == "Proposal"},
  steps: [{type: create, entity: activity, set: {subject: "Now in {{ stage }}"}}]}`)
	id := n.mustCreate(t, "opportunity", api.Fields{"name": "Ovens"})
	n.mustPatch(t, "stage", catalog.ProspectingStage.String(), api.Fields{"name": "Visit"})
	n.mustPatch(t, "stage", catalog.ProposalStage.String(), api.Fields{"name": "Offer"})
	before, err := n.api.Events().Page(ctx, client.EventQuery{})
	must(t, err)
	n.mustPatch(t, "stage", catalog.ProspectingStage.String(), api.Fields{"name": "First visit"})
	n.mustPatch(t, "opportunity", id, api.Fields{"stage": "Offer"})

	awaitRuns(t, n.api, "opportunity", id, "offered done create")
	n.wantColumn(t, "activity", "", "subject", "Now in Offer")
	n.wantColumn(t, "stage_change", "", "from_stage", "First visit")

	events, err := n.api.Events().Page(ctx, client.EventQuery{After: before.Next, Limit: 1000})
	must(t, err)
	updates := slices.DeleteFunc(events.Items, func(e api.Event) bool { return e.Record != id || e.Type != "updated" })
	if len(updates) != 1 || !slices.Contains(updates[0].Fields, "stage") {
		t.Errorf("got the events %+v, want one for the move and none for the rename", updates)
	}

	var file strings.Builder
	must(t, n.api.Exports().Records(ctx, "opportunity", client.Export{}, &file))
	job := importCSV(t, n.jobs, api.ImportSpec{Entity: "opportunity"}, file.String())
	if !strings.Contains(file.String(), ",Offer,") || job.Counts != (api.JobCounts{Unchanged: 1}) {
		t.Errorf("got %+v from importing\n%s", job.Counts, &file)
	}
}
