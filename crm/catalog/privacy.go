package catalog

import "github.com/tradepost-crm/tradepost/crm"

// consent is what a person has agreed to, or why they are written to without that. It is only
// added, and withdrawn; package derive keeps what stands beside the person.
func consent() *crm.Entity {
	return &crm.Entity{ID: Consent, Name: "consent", Label: "Consent", Plural: "Consents", Home: crm.HomeRoot, Parent: "contact", Title: []string{"purpose", "channel"},
		Fields: []*crm.Field{
			externalID("ConsentId"),
			owner("Consent owner"),
			link(18, "contact", "Contact", "contact", fixed, alias("ContactId", "Contact.Name", "Person")),
			link(19, "lead", "Lead", "lead", fixed, alias("LeadId", "Lead.Name")),
			text(20, "purpose", "Purpose", required, fixed, indexed, limit(64), alias("Data use purpose", "Subscription")),
			choice(21, "channel", "Channel", fixed, byDefault("email"), options("email", "phone", "sms", "post", "any"), alias("Contact point type")),
			choice(22, "basis", "Lawful basis", required, fixed, byDefault("consent"), options("consent", "contract", "legal_obligation", "vital_interest", "public_task", "legitimate_interest"), alias("Data use legal basis")),
			text(23, "source", "Source", fixed, limit(255), alias("Capture source", "Where from")),
			text(24, "text_version", "Version of the text", fixed, limit(120), alias("Wording", "Version")),
			instant(25, "given", "Given", required, fixed, indexed, alias("Capture date", "Effective from", "Opt-in date")),
			instant(26, "withdrawn", "Withdrawn", indexed, alias("Effective to", "Opt-out date")),
		}}
}

// consents stands beside a person: for what they may be written to, and how.
func consents(id crm.FieldID) *crm.Field {
	return text(id, "consents", "May be written to for", derived)
}

// retentionRule says how long records of an entity stay at least, or at most.
func retentionRule() *crm.Entity {
	return &crm.Entity{ID: RetentionRule, Name: "retention_rule", Label: "Retention rule", Plural: "Retention rules", Home: crm.HomeShared, Title: []string{"name"},
		Fields: []*crm.Field{
			externalID(),
			owner(),
			text(18, "name", "Name", required, unique, limit(120)),
			text(19, "entity", "Entity", required, indexed, limit(64)),
			text(20, "condition", "Condition", limit(4096)),
			text(21, "counted_from", "Counted from", limit(64)),
			integer(22, "months", "Months", required),
			choice(23, "action", "What happens", required, options("keep", "delete", "anonymise", "ask")),
			yesNo(24, "active", "Active"),
			text(25, "reason", "Reason", limit(500)),
		}}
}

// processing is an entry of the record of processing activities (GDPR, article 30).
func processing() *crm.Entity {
	return &crm.Entity{ID: Processing, Name: "processing", Label: "Processing activity", Plural: "Processing activities", Home: crm.HomeShared, Title: []string{"name"},
		Fields: []*crm.Field{
			externalID(),
			owner("Responsible"),
			text(18, "name", "Name", required, unique, search, limit(120)),
			text(19, "purpose", "Purpose", required, limit(1000)),
			text(20, "basis", "Lawful basis", limit(255)),
			text(21, "persons", "Persons", limit(1000)),
			text(22, "data", "Data", limit(1000)),
			text(23, "recipients", "Recipients", limit(1000)),
			text(24, "transfers", "Transfers to third countries", limit(1000)),
			text(25, "kept_for", "Kept for", limit(500)),
			text(26, "security", "Security measures", limit(1000)),
		}}
}

// stockRetention holds papers back from an erasure, as tax law does in most countries, and
// offers rules that are off until somebody has looked at their preview.
var stockRetention = []struct {
	name, entity, condition, from, action, reason string
	months                                        int64
	active                                        bool
}{
	{"Invoices are kept", "invoice", "", "invoice_date", "keep", "commercial and tax law: invoices are kept for 10 years", 120, true},
	{"Credit notes are kept", "credit_note", "", "credit_date", "keep", "commercial and tax law: credit notes are kept for 10 years", 120, true},
	{"Payments are kept", "payment", "", "payment_date", "keep", "commercial and tax law: payments are kept for 10 years", 120, true},
	{"Leads that came to nothing", "lead", `status == "dead" || status == "recycled"`, "updated_at", "delete", "nobody needs them any more", 24, false},
	{"Closed cases", "case", `status == "closed"`, "closed_at", "anonymise", "what was asked can still be counted, not who has asked", 60, false},
}

// stockProcessing is what the product itself does with data of persons.
var stockProcessing = [][9]string{
	{"Customers and contacts", "Selling to customers and keeping in touch with them", "contract; legitimate interest", "contacts at customers, private customers", "name, position, addresses, telephone numbers, what was said and agreed", "branches that hold the customer's territory", "where a branch is in a third country", "until erased, or as retention rules say", "roles and rights, TLS between all nodes, a witness of every look"},
	{"Leads", "Finding new customers", "consent; legitimate interest", "people who have asked, or may be interested", "name, company, addresses, source", "branches that hold the lead's territory", "where a branch is in a third country", "as retention rules say", "roles and rights, consents are recorded"},
	{"Orders, invoices and payments", "Delivering, invoicing and bookkeeping", "contract; legal obligation", "customers", "name, billing and delivery address, goods, amounts", "branches, carriers, tax authorities", "where goods are sent", "10 years for invoices, credit notes and payments", "papers that are issued do not change"},
	{"Service", "Answering questions and complaints", "contract", "customers and who writes for them", "name, what was asked and answered", "branches that hold the customer's territory", "where a branch is in a third country", "as retention rules say", "roles and rights"},
	{"Newsletters", "Telling people who want that of offers", "consent", "people who have agreed", "name, e-mail address, the consent", "whoever sends the newsletter", "", "until the consent is withdrawn", "exports ask the consents"},
	{"Users and witness", "Letting staff in, and finding out who has seen or changed what", "legitimate interest; legal obligation", "staff", "name, e-mail address, role, what was looked at and when", "auditors, the data protection officer", "", "as long as the log's size allows", "a signed log that shows every change to it"},
}

// PrivacyRecords are the retention rules and the record of processing that a cluster begins with.
func PrivacyRecords(actor string) crm.Request {
	req := crm.Request{Actor: actor, Intent: "catalog.privacy"}
	add := func(e crm.EntityID, name string, cells ...crm.Input) {
		cells = append([]crm.Input{{Field: 18, Value: crm.TextValue(name)}}, cells...)
		op := crm.Op{Kind: crm.OpCreate, Entity: e, Record: crm.RecordID{}.Derive("privacy " + name)}
		for _, c := range cells {
			if !c.Value.IsNull() {
				op.Cells = append(op.Cells, c)
			}
		}
		req.Ops = append(req.Ops, op)
	}
	for _, r := range stockRetention {
		add(RetentionRule, r.name, crm.Input{Field: 19, Value: crm.TextValue(r.entity)}, crm.Input{Field: 20, Value: crm.TextValue(r.condition)}, crm.Input{Field: 21, Value: crm.TextValue(r.from)},
			crm.Input{Field: 22, Value: crm.IntegerValue(r.months)}, crm.Input{Field: 23, Value: crm.ChoiceValue(r.action)}, crm.Input{Field: 24, Value: crm.BoolValue(r.active)}, crm.Input{Field: 25, Value: crm.TextValue(r.reason)})
	}
	for _, p := range stockProcessing {
		var cells []crm.Input
		for i, said := range p[1:] {
			cells = append(cells, crm.Input{Field: crm.FieldID(19 + i), Value: crm.TextValue(said)})
		}
		add(Processing, p[0], cells...)
	}
	return req
}
