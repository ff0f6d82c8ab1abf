package catalog

import "github.com/tradepost-crm/tradepost/crm"

// contact is a person at an account.
func contact() *crm.Entity {
	return &crm.Entity{ID: Contact, Name: "contact", Label: "Contact", Plural: "Contacts", Home: crm.HomeRoot, Scope: crm.ScopeTerritory, Parent: "account",
		Title: []string{"first_name", "last_name"},
		Indexes: []crm.Index{{ID: 1, Fields: []string{"account", "last_name", "first_name"}}, {ID: 2, Fields: []string{"last_name", "first_name"}},
			{ID: 3, Fields: []string{"owner", "last_name"}}},
		Fields: []*crm.Field{
			externalID("ContactId", "Legacy ID"),
			owner("Contact owner", "Lead owner", "sales_id", "Sales rep"),
			link(18, "account", "Account", "account",
				alias("AccountId", "AccountName", "Company", "Company name", "company_id", "Associated company",
					"Organization", "Organisation", "Employer", "Entreprise", "Empresa", "Firma", "CustomerID")),
			text(19, "salutation", "Salutation", maxBytes(40), alias("TitleOfCourtesy", "Honorific", "honorificPrefix", "Name prefix")),
			text(20, "first_name", "First name", searchable, maxBytes(120), alias("Given name", "Forename", "contactFirstName", "Prénom", "Vorname", "Nombre")),
			text(21, "middle_name", "Middle name", maxBytes(120), alias("additionalName")),
			text(22, "last_name", "Last name", searchable, maxBytes(120), alias("Surname", "Family name", "contactLastName", "Nom", "Nachname", "Apellidos")),
			text(23, "suffix", "Suffix", maxBytes(40), alias("Name suffix", "honorificSuffix")),
			text(24, "title", "Title", searchable, maxBytes(120), alias("Job title", "Position", "ContactTitle")),
			text(25, "department", "Department", maxBytes(120), alias("Dept")),
			email(26, "email", "Email", keptInMerge, searchable, indexed,
				alias("Email address", "emails", "email_work", "Work email", "Courriel", "Correo", "البريد")),
			phone(27, "phone", "Phone", keptInMerge, searchable, indexed,
				alias("Phone number", "Telephone", "Work phone", "phone_work", "Business phone", "phones",
					"Telefon", "Teléfono", "Telefone", "الهاتف")),
			phone(28, "mobile_phone", "Mobile", keptInMerge, searchable, alias("Mobile phone number", "Mobile number", "Cell", "Cell phone", "Handy")),
			phone(29, "home_phone", "Home phone", keptInMerge, searchable, alias("phone_home", "Private phone")),
			phone(30, "fax", "Fax", alias("Fax number")),
			date(31, "birthdate", "Birthdate", alias("Birthday", "Date of birth", "BDAY", "DOB")),
			address(32, "mailing_address", "Mailing address", alias("Mailing", "Address", "Postal address", "Work", "Primary address")),
			choice(33, "lead_source", "Lead source", indexed, alias("Original source", "Source")),
			yesNo(34, "do_not_call", "Do not call", policy(crm.Strictest), alias("No calls")),
			yesNo(35, "has_opted_out_of_email", "Email opt-out", policy(crm.Strictest),
				alias("Unsubscribed", "Unsubscribed from all email", "Opted out of email")),
			link(36, "reports_to", "Reports to", "contact", alias("ReportsToId", "ReportsTo.Name", "Manager", "Supervisor")),
			text(37, "description", "Description", searchable, alias("Notes", "Comments", "Remarks", "Background")),
			integer(38, "points", "Points", policy(crm.Counter), alias("Loyalty points", "Score", "Lead score")),
			choices(39, "tags", "Tags", indexed, alias("Labels", "Keywords", "Categories")),
			text(40, "locale", "Language", maxBytes(35), alias("Preferred language", "Lang")),
			consentSummary(41),
			encrypted(42, "national_id", "National ID", indexed, maxBytes(40),
				alias("National id number", "Identity number", "Personal number", "Social security number", "SSN")),
			yesNo(73, "portal", "Portal access", alias("Portal user", "IsPortalEnabled"),
				declare(crm.FieldProperties{TiedTo: "account"})), // access to one account must not open another
			otherEmails(),
			otherPhones(),
			// The ID of the account that was opened in the person's name. It is not a link, because a merge of that
			// account into a company's would redirect it.
			text(170, "personal_account", "Personal account", maxBytes(36), internal),
		}}
}
