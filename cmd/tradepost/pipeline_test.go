package main

import (
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

func TestPipelines_NamesSurviveARename(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	importCounting(t, d, api.JobCounts{Created: 1}, "pipeline", "external_id,name\nR,Renewals\n")
	importCounting(t, d, api.JobCounts{Created: 2}, "stage", "external_id,pipeline,name,position\n1,R,Due,1\n2,R,Proposal,2\n")
	const deals = "external_id,name,pipeline,stage\nA,A,,Proposal\nB,B,Renewals,Proposal\nC,C,Renewals,\nD,D,Renewals,Negotiation\n"
	importCounting(t, d, api.JobCounts{Created: 3, Failed: 1}, "opportunity", deals)
	wantContains(t, reportRow(t, d, "report", "opportunity", "--group", "stage", "--filter", `stage != "Due"`), "Proposal 2")
	mustRun(t, d, "record", "create", "rule", "name=Priced", "entity=opportunity", "kind=required", "field=amount", `expression=stage == "Negotiation"`)

	rename := func(id, name string) {
		importCounting(t, d, api.JobCounts{Updated: 1}, "stage", "id,name\n"+id+","+name+"\n", "--key", "id")
	}
	rename(catalog.ProposalStage.String(), "Offer")
	rename(catalog.NegotiationStage.String(), "Terms")
	importCounting(t, d, api.JobCounts{Updated: 1}, "pipeline", "external_id,name\nR,Contracts\n")
	importCounting(t, d, api.JobCounts{Unchanged: 3, Failed: 1}, "opportunity", deals)
	for filter, want := range map[string]string{
		`stage == "offer"`:                              "A,Sales,Offer",
		`stage.startsWith("Off")`:                       "A,Sales,Offer",
		`stage == "Proposal" && pipeline == "Sales"`:    "A,Sales,Offer",
		`stage == "Proposal" && pipeline == "Renewals"`: "B,Contracts,Proposal",
		`stage > "Offer"`:                               "B,Contracts,Proposal",
		`stage != "Proposal"`:                           "C,Contracts,Due",
	} {
		wantExportedRows(t, d, "opportunity", "name,pipeline,stage", filter, want)
	}
	wantContains(t, mustRun(t, d, "record", "list", "opportunity"), "Offer")
	wantContains(t, reportRow(t, d, "report", "opportunity", "--group", "stage", "--filter", `name == "A"`), "Offer 1")
	wantContains(t, mustRun(t, d, "analyze", "funnel"), "Offer", "Terms")
	wantContains(t, tradepost(t, d, "", "record", "create", "opportunity", "name=E", "stage=Terms").stderr, "Amount is required")
	wantContains(t, tradepost(t, d, "", "record", "delete", "stage", catalog.NegotiationStage.String(), "--yes").stderr, `break the rule "Priced"`)
}

func TestImport_VendorStages(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	importCounting(t, d, api.JobCounts{Updated: 1}, "stage", "id,name\n"+catalog.ProposalStage.String()+",Offer\n", "--key", "id")
	importCounting(t, d, api.JobCounts{Created: 1}, "stage", "pipeline,name\nSales,Needs Analysis\n")
	importCounting(t, d, api.JobCounts{Created: 2, Failed: 1}, "opportunity",
		"Id,Name,StageName,SystemModstamp\n1,A,Proposal/Price Quote,\n2,B,Needs Analysis,\n3,C,Unheard of,\n")
	wantExportedRows(t, d, "opportunity", "stage", `name == "A"`, "Offer")
	wantExportedRows(t, d, "opportunity", "stage", `name == "B"`, "Needs Analysis")
}
