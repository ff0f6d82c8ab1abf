package httpapi_test

import (
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// Converting a lead copies its data to the new records, and works only once.
func TestConvert(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	lead := s.mustCreate(t, "lead", api.Fields{
		"first_name": "Rui", "last_name": "Costa", "company": "Costa Lda",
		"email": "rui@costa.pt", "phone": "+351 21 000 0001",
		"address": map[string]string{"city": "Setúbal"}, "tags": []string{"fair"}, "do_not_call": true,
	}).Item
	got, err := s.client.Leads().Convert(t.Context(), lead.ID, api.ConvertLeadRequest{
		Opportunity: api.Fields{"amount": "950 EUR", "close_date": "2026-12-01"},
	}, 0)
	must(t, err)
	if len(got.Items) != 4 || got.Outcome == nil || got.Outcome.Kind != "accepted" {
		t.Fatalf("got %+v, want an accepted edit of 4 records", got.WriteResult)
	}
	account, contact, deal, convertedLead := got.Items[0], got.Items[1], got.Items[2], got.Items[3]
	for _, c := range []struct {
		record      *api.Record
		field, want string
	}{
		{account, "name", "Costa Lda"}, {account, "billing_address", "Setúbal"},
		{account, "phone", "+351 21 000 0001"}, {account, "email", ""}, {account, "territory", "lis"},
		{contact, "last_name", "Costa"}, {contact, "email", "rui@costa.pt"}, {contact, "mailing_address", "Setúbal"},
		{contact, "tags", "fair"}, {contact, "do_not_call", "true"}, {contact, "account", account.ID},
		{deal, "name", "Costa Lda"}, {deal, "amount", "950 EUR"}, {deal, "account", account.ID}, {deal, "contact", contact.ID}, {deal, "stage", "Prospecting"},
		{convertedLead, "status", "converted"}, {convertedLead, "converted_account", account.ID},
		{convertedLead, "converted_contact", contact.ID}, {convertedLead, "converted_opportunity", deal.ID},
	} {
		if gotText := c.record.Text(c.field); gotText != c.want {
			t.Errorf("%s.%s is %q, want %q", c.record.Entity, c.field, gotText, c.want)
		}
	}
	_, err = s.client.Leads().Convert(t.Context(), lead.ID, api.ConvertLeadRequest{}, 0)
	if crm.CodeOf(err) != crm.CodeExists || !strings.Contains(err.Error(), "Costa Lda") {
		t.Errorf("second conversion: got %v, want already_exists naming the account", err)
	}
}

// A lead that matches existing records can be converted into them. Only their empty fields are filled.
func TestConvert_IntoExistingRecords(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	existingAccount := s.mustCreate(t, "account", api.Fields{"name": "Mar e Terra, S.A.", "phone": "+351 22 1"}).Item
	s.mustCreate(t, "account", api.Fields{"name": "Terra"})
	other := s.mustCreate(t, "account", api.Fields{"name": "Elsewhere"}).Item
	eva := s.mustCreate(t, "contact", api.Fields{"last_name": "Reis", "email": "EVA@redes.pt", "account": other.ID}).Item
	s.mustCreate(t, "contact", api.Fields{"last_name": "Reisinger", "email": "eva@example.pt"})
	sharedMailbox := s.mustCreate(t, "contact", api.Fields{"last_name": "Sales desk", "email": "eva@redes.pt", "account": existingAccount.ID}).Item
	lead := s.mustCreate(t, "lead", api.Fields{
		"first_name": "Eva", "last_name": "Reis", "company": "Mar & Terra",
		"email": "eva@redes.pt", "phone": "+351 21 7", "industry": "Fishing",
	}).Item

	matches, err := s.client.Leads().Matches(t.Context(), lead.ID)
	must(t, err)
	reasonsByID := map[string]string{}
	for _, l := range append(matches.Accounts, matches.Contacts...) {
		reasonsByID[l.ID] = strings.Join(l.Reasons, ", ")
	}
	accountsMatch := reasonsByID[existingAccount.ID] == "same name, Sales desk is a contact of this account" &&
		reasonsByID[other.ID] == "Reis is a contact of this account"
	contactsMatch := reasonsByID[sharedMailbox.ID] == "same email, same company" &&
		reasonsByID[eva.ID] == "same email, similar name"
	if len(reasonsByID) != 4 || !accountsMatch || !contactsMatch {
		t.Errorf("unexpected matches: %+v", matches)
	}
	_, err = s.client.Leads().Convert(t.Context(), lead.ID, api.ConvertLeadRequest{}, 0)
	if crm.CodeOf(err) != crm.CodePossibleDuplicate {
		t.Fatalf("conversion without choosing a match: got %v, want possible_duplicate", err)
	}
	got, err := s.client.Leads().Convert(t.Context(), lead.ID, api.ConvertLeadRequest{Account: existingAccount.ID, Contact: eva.ID, NoOpportunity: true}, 0)
	must(t, err)
	if len(got.Items) != 3 || got.Items[0].ID != existingAccount.ID || got.Items[1].ID != eva.ID {
		t.Fatalf("got %+v, want the existing account and contact, and the lead", got.Items)
	}
	if a := got.Items[0]; a.Text("phone") != "+351 22 1" || a.Text("industry") != "Fishing" || a.Text("name") != "Mar e Terra, S.A." {
		t.Errorf("got account %+v, want only its empty fields filled", a)
	}
	if c := got.Items[1]; c.Text("first_name") != "Eva" || c.Text("phone") != "+351 21 7" || c.Text("account") != other.ID {
		t.Errorf("got contact %+v, want only its empty fields filled", c)
	}
}

func TestConvert_Refuses(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	lead := s.mustCreate(t, "lead", api.Fields{"last_name": "Costa"}).Item
	path := "/api/v1/lead/" + lead.ID + "/convert"
	for _, c := range []scenario{
		{name: "unknown lead", path: "/api/v1/lead/" + missingID + "/convert", body: `{}`, status: 404, code: "not_found"},
		{name: "unknown member", path: path, body: `{"acount":"new"}`, status: 400, code: "unknown_field", want: []string{`did you mean \"account\"`}},
		{name: "invalid account id", path: path, body: `{"account":"Acme"}`, status: 400, code: "invalid"},
		{name: "no such account", path: path, body: `{"account":"` + missingID + `"}`, status: 404, code: "not_found"},
		{name: "unknown field", path: path, body: `{"opportunity":{"nam":"x"}}`, status: 400, code: "unknown_field", want: []string{"opportunity nam"}},
		{name: "unknown parameter", path: path + "?x=1", body: `{}`, status: 400, code: "invalid"},
	} {
		c.method = "POST"
		s.run(t, c)
	}
}
