package importer

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// A preset is a column mapping for another system's export files. It covers the columns that match no field
// name, label or alias. Columns that remain unmapped are ignored with a warning.
type preset struct {
	system           string
	signatureHeaders []string // headers that identify the system; all must be present, case-sensitively
	columns          []presetColumn
	stages           []vendorStage
	pipeline         string // the name of its default pipeline
}

// A presetColumn maps one column. Order matters: if two columns identify the same link target, the first
// wins.
type presetColumn struct {
	entity string // "" matches any entity
	header string
	path   string // "" ignores the column; ADDRESS is the entity's first address field
}

// presets are tried in order, and the first match wins.
var presets = []preset{
	{
		system: "Dynamics 365", signatureHeaders: []string{"(Do Not Modify) Row Checksum"},
		columns: []presetColumn{
			{"account", "(Do Not Modify) Account", "external_id"}, {"contact", "(Do Not Modify) Contact", "external_id"}, {"lead", "(Do Not Modify) Lead", "external_id"},
			{"opportunity", "(Do Not Modify) Opportunity", "external_id"}, {"case", "(Do Not Modify) Case", "external_id"}, {"product", "(Do Not Modify) Product", "external_id"},
			{"contact", "Full Name", "first_name+last_name"}, {"lead", "Name", "first_name+last_name"}, {"lead", "Topic", "description"},
			{"contact", "Company Name", "account.name?"}, {"opportunity", "Potential Customer", "account.name?"}, {"opportunity", "Account", "account.name?"},
			{"opportunity", "Contact", ""}, {"opportunity", "Topic", "name"}, {"opportunity", "Est. Close Date", "close_date"}, {"opportunity", "Est. Revenue", "amount"},
			{"opportunity", "Rating", ""}, {"account", "Primary Contact", ""}, {"account", "Parent Account", "parent.name?"},
			{"", "Owner", "owner?"}, {"", "Status", ""}, {"", "Status Reason", ""},
			{"", "Address 1: Street 1", "ADDRESS.street"}, {"", "Address 1: Street 2", "ADDRESS.street"}, {"", "Address 1: City", "ADDRESS.city"},
			{"", "Address 1: State/Province", "ADDRESS.state"}, {"", "Address 1: ZIP/Postal Code", "ADDRESS.postal_code"}, {"", "Address 1: Country/Region", "ADDRESS.country"},
		},
	},
	{
		system: "Zoho CRM", signatureHeaders: []string{"Record Id"},
		columns: []presetColumn{
			{"", "Record Id", "external_id"},
			{"", "Account Name.id", "account.external_id?"}, {"", "Parent Account.id", "parent.external_id?"}, {"", "Contact Name.id", "contact.external_id?"},
			{"contact", "Account Name", "account.name?"}, {"opportunity", "Account Name", "account.name?"}, {"account", "Parent Account", "parent.name?"}, {"opportunity", "Contact Name", ""},
			{"opportunity", "Closing Date", "close_date"}, {"contact", "Full Name", ""}, {"lead", "Full Name", ""}, {"", "Tag", "tags"}, {"lead", "Lead Status", ""},
			{"", "Account Owner", "owner?"}, {"", "Contact Owner", "owner?"}, {"", "Lead Owner", "owner?"}, {"", "Deal Owner", "owner?"}, {"", "Owner", "owner?"},
			{"", "Billing Code", "billing_address.postal_code"}, {"", "Shipping Code", "shipping_address.postal_code"},
		},
		stages: zohoStages,
	},
	{
		system: "HubSpot", signatureHeaders: []string{"Record ID"},
		columns: []presetColumn{
			{"", "Record ID", "external_id"},
			{"", "Associated Company IDs (Primary)", "account.external_id?"}, {"", "Associated Company IDs", "account.external_id?"},
			{"", "Associated Company (Primary)", "account.name?"}, {"", "Associated Company", "account.name?"}, {"contact", "Company Name", "account.name?"},
			{"", "Associated Contact IDs", "contact.external_id?"}, {"", "Associated Contact", ""},
			{"", "Contact owner", "owner?"}, {"", "Company owner", "owner?"}, {"", "Deal owner", "owner?"}, {"", "Lead Status", ""},
		},
		stages: hubSpotStages, pipeline: "Sales Pipeline",
	},
	{
		system: "Salesforce", signatureHeaders: []string{"Id", "SystemModstamp"},
		columns: []presetColumn{
			{"", "Id", "external_id"}, {"contact", "Name", ""}, {"lead", "Name", ""}, {"", "OwnerId", "owner?"}, {"", "MasterRecordId", ""},
			{"", "AccountId", "account.external_id?"}, {"", "ParentId", "parent.external_id?"}, {"", "ReportsToId", "reports_to.external_id?"}, {"", "ContactId", "contact.external_id?"},
			{"lead", "Status", ""}, {"opportunity", "Type", "type"},
			{"stage_change", "OpportunityId", "opportunity.external_id"}, {"stage_change", "StageName", "to_stage"},
		},
		stages: salesforceStages,
	},
}

// presetOf returns the preset that matches the header, or nil.
func presetOf(header []string) *preset {
	for i, p := range presets {
		if !slices.ContainsFunc(p.signatureHeaders, func(name string) bool { return !slices.Contains(header, name) }) {
			return &presets[i]
		}
	}
	return nil
}

// addPreset applies the preset to the columns that are not already mapped or ignored.
func (m *mapping) addPreset(p *preset) error {
	for _, c := range p.columns {
		i := slices.Index(m.header, c.header)
		if i < 0 || c.entity != "" && c.entity != m.entity.Name || m.ignored[i] || m.isMapped(i) {
			continue
		}
		path := c.path
		if rest, ok := strings.CutPrefix(path, "ADDRESS."); ok {
			f := slices.IndexFunc(m.entity.Fields, func(f *crm.Field) bool { return f.Kind == crm.Address })
			if path = ""; f >= 0 {
				path = m.entity.Fields[f].Name + "." + rest
			}
		}
		if path == "" {
			m.ignored[i] = true
			continue
		}
		t, err := m.parseTarget(path)
		if err != nil { // the schema has no such field
			continue
		}
		if m.hasConstant(t) || t.lastWordField != nil && (m.hasTarget(t.field) || m.hasTarget(t.lastWordField)) || t.link != nil && m.linkMappingOf(t.field) != nil && !t.link.create {
			m.ignored[i] = true
			continue
		}
		if err := m.addTarget(i, path); err != nil {
			return err
		}
		m.matchedBy[i] = "preset"
	}
	return nil
}

func (m *mapping) hasTarget(f *crm.Field) bool {
	return slices.ContainsFunc(m.targets, func(t target) bool { return t.field == f || t.lastWordField == f })
}

// presetWarnings returns a warning that names the detected source system and the ignored columns, or nil
// if no preset matched.
func (m *mapping) presetWarnings() []string {
	if m.preset == nil {
		return nil
	}
	text := fmt.Sprintf("the columns match an export from %s", m.preset.system)
	if len(m.unmapped) > 0 {
		text += fmt.Sprintf(`; ignored because no field matches: %s (map one with --map "%s=FIELD")`, strings.Join(m.unmapped, ", "), m.unmapped[0])
	}
	return append([]string{text}, m.stageWarnings...)
}
