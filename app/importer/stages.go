package importer

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

// A vendorStage is a default stage of another system, with the ID of our default stage that corresponds to it.
type vendorStage struct {
	name    string
	closest crm.RecordID
}

var (
	salesforceStages = []vendorStage{
		{"Needs Analysis", catalog.QualificationStage}, {"Value Proposition", catalog.QualificationStage},
		{"Id. Decision Makers", catalog.QualificationStage}, {"Perception Analysis", catalog.QualificationStage},
		{"Proposal/Price Quote", catalog.ProposalStage}, {"Negotiation/Review", catalog.NegotiationStage},
	}
	zohoStages = []vendorStage{
		{"Needs Analysis", catalog.QualificationStage}, {"Value Proposition", catalog.QualificationStage},
		{"Identify Decision Makers", catalog.QualificationStage}, {"Id. Decision Makers", catalog.QualificationStage},
		{"Proposal/Price Quote", catalog.ProposalStage}, {"Negotiation/Review", catalog.NegotiationStage},
		{"Closed Lost to Competition", catalog.LostStage}, {"Closed-Lost to Competition", catalog.LostStage},
	}
	hubSpotStages = []vendorStage{
		{"Appointment Scheduled", catalog.ProspectingStage}, {"Qualified To Buy", catalog.QualificationStage},
		{"Presentation Scheduled", catalog.ProposalStage}, {"Decision Maker Bought-In", catalog.NegotiationStage},
		{"Contract Sent", catalog.NegotiationStage},
	}
)

// replaceVendorStages maps the preset's stages and pipeline to ours, unless the company has one with the same name or
// the user has mapped the value. Any other unknown stage fails its row.
func (m *mapping) replaceVendorStages() {
	if m.preset == nil {
		return
	}
	for _, t := range m.targets {
		var replaced []string
		replace := func(name string, with *crm.Setting) {
			_, mapped := m.cellReplacements[t.column][crm.FoldText(name)]
			if name == "" || with == nil || mapped || t.field.Settings.Named(name) != nil {
				return
			}
			if m.cellReplacements[t.column] == nil {
				m.cellReplacements[t.column] = map[string]string{}
			}
			m.cellReplacements[t.column][crm.FoldText(name)] = with.Name
			replaced = append(replaced, name+" → "+with.Name)
		}
		switch t.field.Source {
		case "pipeline":
			replace(m.preset.pipeline, cmp.Or(t.field.Settings...))
		case "stage":
			for _, s := range m.preset.stages {
				replace(s.name, t.field.Settings.Named(s.closest.String()))
			}
		}
		if replaced != nil {
			const format = "values in the column %s are imported as follows: %s; to keep a name, first add it in Settings > Pipelines"
			m.stageWarnings = append(m.stageWarnings, fmt.Sprintf(format, m.header[t.column], strings.Join(replaced, ", ")))
		}
	}
}

// resolveStages finds each row's stage in its pipeline, as the commit would. The import needs the stored form earlier,
// to recognize unchanged rows and to log values that an undo can compare.
func resolveStages(e *crm.Entity, items []*item) {
	for _, f := range e.Fields {
		within := e.Field(f.Within)
		if within == nil {
			continue
		}
		for _, it := range items {
			if !it.viable() || it.draft.values[f].IsNull() {
				continue
			}
			group := it.draft.values[within]
			if group.IsNull() {
				group = it.existing.value(within)
			}
			it.draft.values[f], _ = f.Resolve(it.draft.values[f], group) // the decision reports a stage of another pipeline
		}
	}
}
