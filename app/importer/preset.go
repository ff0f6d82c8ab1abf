package importer

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// A preset knows how another program names the columns that it exports, where that is no
// name, label or alias of a field. What no field is known for is left out, and told of.
type preset struct {
	program string
	marks   []string // headers that tell the program; all are there, in this case
	columns []presetColumn
	values  map[string]string // "Header:cell" → value
}

// A presetColumn says where a column goes, in the order of preference: of two that tell
// which record a link leads to, the first counts.
type presetColumn struct {
	entity string // "" is any
	header string
	path   string // "" leaves the column out; ADDRESS is the entity's first address
}

// The first that fits counts.
var presets = []preset{
	{
		program: "Dynamics 365", marks: []string{"(Do Not Modify) Row Checksum"},
		columns: []presetColumn{
			{"account", "(Do Not Modify) Account", "external_id"}, {"contact", "(Do Not Modify) Contact", "external_id"}, {"lead", "(Do Not Modify) Lead", "external_id"},
			{"opportunity", "(Do Not Modify) Opportunity", "external_id"}, {"case", "(Do Not Modify) Case", "external_id"}, {"product", "(Do Not Modify) Product", "external_id"},
			{"contact", "Full Name", "first_name+last_name"}, {"lead", "Name", "first_name+last_name"}, {"lead", "Topic", "description"},
			{"contact", "Company Name", "account.name?"}, {"opportunity", "Potential Customer", "account.name?"}, {"opportunity", "Account", "account.name?"},
			{"opportunity", "Contact", ""}, {"opportunity", "Topic", "name"}, {"opportunity", "Est. Close Date", "close_date"}, {"opportunity", "Est. Revenue", "amount"},
			{"opportunity", "Rating", ""}, {"account", "Primary Contact", ""}, {"account", "Parent Account", "parent.name?"}, {"", "Owner", ""}, {"", "Status", ""}, {"", "Status Reason", ""},
			{"", "Address 1: Street 1", "ADDRESS.street"}, {"", "Address 1: Street 2", "ADDRESS.street"}, {"", "Address 1: City", "ADDRESS.city"},
			{"", "Address 1: State/Province", "ADDRESS.state"}, {"", "Address 1: ZIP/Postal Code", "ADDRESS.postal_code"}, {"", "Address 1: Country/Region", "ADDRESS.country"},
		},
	},
	{
		program: "Zoho CRM", marks: []string{"Record Id"},
		columns: []presetColumn{
			{"", "Record Id", "external_id"},
			{"", "Account Name.id", "account.external_id?"}, {"", "Parent Account.id", "parent.external_id?"}, {"", "Contact Name.id", "contact.external_id?"},
			{"contact", "Account Name", "account.name?"}, {"opportunity", "Account Name", "account.name?"}, {"account", "Parent Account", "parent.name?"}, {"opportunity", "Contact Name", ""},
			{"opportunity", "Closing Date", "close_date"}, {"contact", "Full Name", ""}, {"lead", "Full Name", ""}, {"", "Tag", "tags"}, {"lead", "Lead Status", ""},
			{"", "Account Owner", ""}, {"", "Contact Owner", ""}, {"", "Lead Owner", ""}, {"", "Deal Owner", ""}, {"", "Owner", ""},
			{"", "Billing Code", "billing_address.postal_code"}, {"", "Shipping Code", "shipping_address.postal_code"},
		},
		values: map[string]string{"Stage:Identify Decision Makers": "Id. Decision Makers", "Stage:Closed Lost to Competition": "Closed Lost", "Stage:Closed-Lost to Competition": "Closed Lost"},
	},
	{
		program: "HubSpot", marks: []string{"Record ID"},
		columns: []presetColumn{
			{"", "Record ID", "external_id"},
			{"", "Associated Company IDs (Primary)", "account.external_id?"}, {"", "Associated Company IDs", "account.external_id?"},
			{"", "Associated Company (Primary)", "account.name?"}, {"", "Associated Company", "account.name?"}, {"contact", "Company Name", "account.name?"},
			{"", "Associated Contact IDs", "contact.external_id?"}, {"", "Associated Contact", ""},
			{"", "Contact owner", ""}, {"", "Company owner", ""}, {"", "Deal owner", ""}, {"", "Lead Status", ""},
		},
		values: map[string]string{
			"Deal Stage:Appointment Scheduled": "Qualification", "Deal Stage:Qualified To Buy": "Needs Analysis", "Deal Stage:Presentation Scheduled": "Value Proposition",
			"Deal Stage:Decision Maker Bought-In": "Perception Analysis", "Deal Stage:Contract Sent": "Proposal/Price Quote",
		},
	},
	{
		program: "Salesforce", marks: []string{"Id", "SystemModstamp"},
		columns: []presetColumn{
			{"", "Id", "external_id"}, {"contact", "Name", ""}, {"lead", "Name", ""}, {"", "OwnerId", ""}, {"", "MasterRecordId", ""},
			{"", "AccountId", "account.external_id?"}, {"", "ParentId", "parent.external_id?"}, {"", "ReportsToId", "reports_to.external_id?"}, {"", "ContactId", "contact.external_id?"},
			{"lead", "Status", ""}, {"opportunity", "Type", "type"},
		},
	},
}

// presetOf returns the preset of the program that has written the header, nil if none is
// known.
func presetOf(header []string) *preset {
	for i, p := range presets {
		if !slices.ContainsFunc(p.marks, func(mark string) bool { return !slices.Contains(header, mark) }) {
			return &presets[i]
		}
	}
	return nil
}

// addPreset maps the columns that the preset knows and no flag speaks for.
func (m *mapping) addPreset(p *preset) error {
	for _, c := range p.columns {
		i := slices.Index(m.header, c.header)
		if i < 0 || c.entity != "" && c.entity != m.entity.Name || m.ignored[i] || m.speaksFor(i) {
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
		if m.constant(t) || t.last != nil && (m.hasTarget(t.field) || m.hasTarget(t.last)) || t.branch != nil && m.branchOf(t.field) != nil && !t.branch.makes {
			m.ignored[i] = true
			continue
		}
		if err := m.addTarget(i, path); err != nil {
			return err
		}
		m.known[i] = "program"
	}
	for what, value := range p.values {
		header, cell, _ := strings.Cut(what, ":")
		i := slices.Index(m.header, header)
		if i < 0 {
			continue
		}
		if m.values[i] == nil {
			m.values[i] = map[string]string{}
		}
		if folded := crm.FoldText(cell); m.values[i][folded] == "" {
			m.values[i][folded] = value
		}
	}
	return nil
}

func (m *mapping) hasTarget(f *crm.Field) bool {
	return slices.ContainsFunc(m.targets, func(t target) bool { return t.field == f || t.last == f })
}

// guesses says what a preset has done without being asked.
func (m *mapping) guesses() []string {
	if m.preset == nil {
		return nil
	}
	text := fmt.Sprintf("the columns are those of an export of %s", m.preset.program)
	if len(m.unmapped) > 0 {
		text += fmt.Sprintf(`; left out, because no field is known for them: %s (--map "%s=FIELD" gives one a field)`, strings.Join(m.unmapped, ", "), m.unmapped[0])
	}
	return []string{text}
}
