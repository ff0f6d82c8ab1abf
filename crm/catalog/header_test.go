package catalog_test

import (
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

func TestMatchHeader_SpellingsAreUnambiguous(t *testing.T) {
	for _, e := range mustSchema(t).Entities {
		if e.System {
			continue
		}
		for _, f := range e.Fields {
			for _, s := range append([]string{f.Name, f.Label}, f.Aliases...) {
				if got, ok := catalog.MatchHeader(e, strings.ToUpper(s)); !ok || got != f {
					t.Errorf("%s: %q is matched to %+v, want %s", e.Name, s, got, f.Name)
				}
			}
		}
	}
}

func TestMatchHeader_NoRedundantAliases(t *testing.T) {
	for _, e := range mustSchema(t).Entities {
		for _, f := range e.Fields {
			for i, a := range f.Aliases {
				earlier := &crm.Field{ID: crm.FirstField, Name: f.Name, Label: f.Label, Kind: crm.Text, Aliases: f.Aliases[:i]}
				alone := &crm.Entity{ID: e.ID, Name: e.Name, Label: e.Label, Home: crm.HomeShared, Fields: []*crm.Field{earlier}}
				if err := alone.Finish(); err != nil {
					t.Fatal(err)
				}
				if got, _ := catalog.MatchHeader(alone, a); got == earlier {
					t.Errorf("%s.%s: alias %q is redundant", e.Name, f.Name, a)
				}
			}
		}
	}
}

func TestMatchHeader(t *testing.T) {
	s := mustSchema(t)
	for entity, headers := range map[string]string{
		"contact": "Record ID=external_id;First Name=first_name;FirstName=first_name;firstName=first_name;Last Name=last_name;Email=email" +
			";Phone Number=phone;Job Title=title;jobTitle=title;Company Name=account;Contact owner=owner;Associated Company=account" +
			";LeadSource=lead_source;Original Source=lead_source;MobilePhone=mobile_phone;Mobile phone number=mobile_phone;HasOptedOutOfEmail=has_opted_out_of_email" +
			";Account.Name=account;Téléphone=phone;TELEPHONE=phone;Entreprise=account;البريد=email;email_work=email;Lifecycle stage=;created_time=created_at;Pipeline=",
		"account": "AccountName=name;Company name=name;domainName=website;Company domain name=website;Website URL=website;AnnualRevenue=annual_revenue" +
			";NumberOfEmployees=number_of_employees;ParentId=parent;OwnerId=owner;accountOwner=owner;sector=industry;subsidiary_of=parent;customerName=name;creditLimit=credit_limit;=;--=",
		"opportunity": "Deal name=name;Deal stage=stage;StageName=stage;CloseDate=close_date;closeDate=close_date;hubspot_owner_id=owner;pointOfContact=contact" +
			";sales_agent=owner;close_value=amount;engage_date=engage_date;opportunity_id=external_id;ForecastCategoryName=forecast_category",
		"order":      "OrderID=external_id;CustomerID=account;EmployeeID=owner;OrderDate=order_date;Freight=freight;ShipName=ship_name;orderNumber=number;comments=description",
		"order_line": "OrderID=order;ProductID=product;UnitPrice=unit_price;quantityOrdered=quantity;priceEach=unit_price;Discount=discount;orderLineNumber=line_number",
		"product":    "ProductName=name;QuantityPerUnit=quantity_per_unit;UnitsInStock=units_in_stock;productCode=code;MSRP=unit_price;SKU=code",
		"case":       "CaseNumber=number;Origin=origin;IsEscalated=escalated;ClosedDate=closed_at;Submitted via=origin",
	} {
		e := s.Entity(entity)
		for pair := range strings.SplitSeq(headers, ";") {
			header, want, _ := strings.Cut(pair, "=")
			got := ""
			if f, ok := catalog.MatchHeader(e, header); ok {
				got = f.Name
			}
			if got != want {
				t.Errorf("%s: %q is matched to %q, want %q", entity, header, got, want)
			}
		}
	}
}

func TestMatchPart(t *testing.T) {
	s := mustSchema(t)
	for _, tc := range []struct {
		entity, header, field string
		part                  catalog.AddressPart
	}{
		{"account", "BillingStreet", "billing_address", catalog.Street},
		{"account", "BillingPostalCode", "billing_address", catalog.PostalCode},
		{"account", "billing_address_country", "billing_address", catalog.Country},
		{"account", "ShippingState/Province", "shipping_address", catalog.State},
		{"account", "City", "billing_address", catalog.City},
		{"account", "State/Region", "billing_address", catalog.State},
		{"account", "Country/Region", "billing_address", catalog.Country},
		{"account", "Address", "billing_address", catalog.Street},
		{"account", "addressLine2", "billing_address", catalog.Street},
		{"account", "Industry", "", ""},
		{"account", "Velocity", "", ""},
		{"contact", "MailingCity", "mailing_address", catalog.City},
		{"contact", "Postal Code", "mailing_address", catalog.PostalCode},
		{"order", "ShipRegion", "shipping_address", catalog.State},
		{"order", "ShipCountry", "shipping_address", catalog.Country},
		{"order", "ShipAddress", "shipping_address", catalog.Street},
		{"order", "Region", "", ""},
		{"activity", "City", "", ""},
	} {
		f, part, ok := catalog.MatchAddressPart(s.Entity(tc.entity), tc.header)
		got := ""
		if ok {
			got = f.Name
		}
		if got != tc.field || ok && part != tc.part {
			t.Errorf("%s: %q is %s of %q, want %s of %q", tc.entity, tc.header, part, got, tc.part, tc.field)
		}
	}
}

func TestPart_Put(t *testing.T) {
	var a crm.PostalAddress
	for _, in := range []struct {
		part catalog.AddressPart
		s    string
	}{{catalog.Street, "54, rue Royale"}, {catalog.Street, ""}, {catalog.Street, "2e étage"}, {catalog.City, "Nantes"},
		{catalog.State, "Loire"}, {catalog.PostalCode, "44000"}, {catalog.Country, "France"}} {
		in.part.Put(&a, in.s)
	}
	want := crm.PostalAddress{Street: "54, rue Royale\n2e étage", City: "Nantes", State: "Loire", PostalCode: "44000", Country: "France"}
	if a != want {
		t.Errorf("got %+v, want %+v", a, want)
	}
}
