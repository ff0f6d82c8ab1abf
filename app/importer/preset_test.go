package importer

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

// Exports from other systems are mapped without any flags.
func TestPresets(t *testing.T) {
	schema, err := crm.NewSchema(1, catalog.Entities()...)
	must(t, err)
	for _, c := range []struct{ system, entity, header, want, ignored string }{
		{"Salesforce", "contact", "Id,IsDeleted,MasterRecordId,AccountId,LastName,FirstName,Salutation,Name,MailingStreet,MailingCity,MailingState,MailingPostalCode,MailingCountry,MailingLatitude,Phone,MobilePhone,ReportsToId,Email,Title,LeadSource,Birthdate,OwnerId,CreatedDate,SystemModstamp",
			"external_id account.external_id last_name first_name salutation mailing_address.street mailing_address.city mailing_address.state mailing_address.postal_code mailing_address.country phone mobile_phone reports_to.external_id email title lead_source birthdate owner.external_id created_at updated_at",
			"MailingLatitude"},
		{"Salesforce", "opportunity", "Id,AccountId,Name,StageName,Amount,Probability,CloseDate,Type,NextStep,IsClosed,ForecastCategoryName,OwnerId,SystemModstamp",
			"external_id account.external_id name stage amount probability close_date type next_step stage forecast_category owner.external_id updated_at", ""},
		{"HubSpot", "contact", "Record ID,First Name,Last Name,Email,Phone Number,Contact owner,Last Activity Date,Lead Status,Create Date,Associated Company,Associated Company IDs",
			"external_id first_name last_name email phone owner created_at account.external_id", "Last Activity Date"},
		{"HubSpot", "opportunity", "Record ID,Deal Name,Deal Stage,Close Date,Deal owner,Amount,Pipeline,Associated Company",
			"external_id name stage close_date owner amount pipeline account.name", ""},
		{"HubSpot", "account", "Record ID,Company name,Company owner,Create Date,Phone Number,City,Country/Region,Industry",
			"external_id name owner created_at phone billing_address.city billing_address.country industry", ""},
		{"Dynamics 365", "account", "(Do Not Modify) Account,(Do Not Modify) Row Checksum,(Do Not Modify) Modified On,Account Name,Main Phone,Address 1: City,Primary Contact",
			"external_id updated_at name phone billing_address.city", "(Do Not Modify) Row Checksum, Primary Contact"},
		{"Dynamics 365", "contact", "(Do Not Modify) Contact,(Do Not Modify) Row Checksum,(Do Not Modify) Modified On,Full Name,Email,Company Name,Business Phone,Job Title,Owner",
			"external_id updated_at first_name+last_name email account.name phone title owner", "(Do Not Modify) Row Checksum"},
		{"Zoho CRM", "opportunity", "Record Id,Deal Owner.id,Deal Owner,Amount,Deal Name,Closing Date,Account Name.id,Account Name,Stage,Probability (%),Next Step,Lead Source,Created Time",
			"external_id owner amount name close_date account.external_id stage probability next_step lead_source created_at", "Deal Owner.id"},
		{"Zoho CRM", "account", "Record Id,Account Owner.id,Account Owner,Account Name,Phone,Website,Billing Street,Billing City,Billing Code,Billing Country,Employees,Industry,Annual Revenue",
			"external_id owner name phone website billing_address.street billing_address.city billing_address.postal_code billing_address.country number_of_employees industry annual_revenue", "Account Owner.id"},
	} {
		name := filepath.Join(t.TempDir(), "export.csv")
		must(t, os.WriteFile(name, []byte(c.header+"\n"), 0o600))
		file := File{Name: name, Open: func() (io.ReadCloser, error) { return os.Open(name) }}
		p, err := Analyze(t.Context(), file, api.ImportSpec{Entity: c.entity}, schema, "lisbon")
		if err != nil {
			t.Errorf("%s, %s: %v", c.system, c.entity, err)
			continue
		}
		var got []string
		for _, column := range p.Columns {
			got = append(got, column.Paths...)
		}
		if diff := cmp.Diff(c.want, strings.Join(got, " ")); diff != "" {
			t.Errorf("%s, %s: %s", c.system, c.entity, diff)
		}
		if warnings := strings.Join(p.Warnings, ""); !strings.Contains(warnings, c.system) || !strings.Contains(warnings, c.ignored) {
			t.Errorf("%s, %s: got warnings %q, want the system name and the ignored columns %q", c.system, c.entity, warnings, c.ignored)
		}
	}
}
