package catalog

import (
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// A builtinLayout is a crm.Layout with space-separated field names. page has one "Label: fields" line per section.
type builtinLayout struct{ list, card, header, create, page, hidden string }

const (
	amountsSection   = "Amounts: currency price_book subtotal discount discount_amount freight freight_tax_rate tax_included tax_amount total"
	addressesSection = "Addresses: billing_address shipping_address"
)

var builtinLayouts = map[crm.EntityID]builtinLayout{
	Account: {
		list:   "name type industry phone email rating owner",
		card:   "industry phone owner",
		header: "phone website industry owner",
		create: "name phone email website industry",
		page: `Contact details: name phone email website fax other_emails other_phones
			Company: legal_name registration_number account_number type industry rating number_of_employees annual_revenue ` +
			`parent owner territory tags description
			Terms: currency payment_terms credit_limit price_book service_level vat_number tax_exemption tax_id bank_account
			` + addressesSection},
	Contact: {
		list:   "last_name account title email phone owner",
		card:   "account title email phone",
		header: "account title email phone",
		create: "first_name last_name account title email phone",
		page: `Contact details: first_name last_name email phone mobile_phone home_phone fax other_emails other_phones mailing_address
			Work: account title department reports_to owner description
			Preferences: locale do_not_call has_opted_out_of_email portal`},
	Lead: {
		list:   "last_name company status email phone lead_source owner",
		card:   "email phone rating owner",
		header: "email phone lead_source owner",
		create: "first_name last_name company email phone lead_source",
		page: `Contact details: first_name last_name title email phone mobile_phone fax other_emails other_phones address locale
			Company: company website industry number_of_employees annual_revenue
			Qualification: status rating lead_source campaign owner territory tags description`},
	Opportunity: {
		list:   "name account stage amount close_date next_step owner",
		card:   "account amount close_date next_step owner tags",
		header: "account amount close_date probability lost_reason owner",
		create: "name account contact amount close_date stage",
		page: `Opportunity: name account contact stage amount close_date next_step lost_reason owner tags description
			Forecast: pipeline result probability forecast_category type lead_source campaign product engage_date`},
	Activity: {
		list:   "subject kind at account contact due_date done owner",
		card:   "kind account due_date at owner",
		header: "at account contact owner",
		create: "kind subject account contact due_date body",
		page: `Activity: subject kind body at direction result duration_minutes location ends_at owner
			Related to: account contact lead opportunity case quote order invoice
			Task: done due_date remind_at queue repeat repeat_from repeat_until`,
		hidden: "mentions call_status call_agents delivery delivery_note html thread references blind_copies mailbox automatic reply_to " +
			"relayed_by loop_key workflow_step authentication_failed"},
	Case: {
		list:   "number subject account status priority resolve_by owner",
		card:   "account priority resolve_by owner",
		header: "account contact priority resolve_by owner",
		create: "subject account contact priority description",
		page: `Case: number subject description status priority type origin reason resolution owner queue
			Related to: account contact lead requester_email order product article parent_case
			Service level: respond_by responded_at customer_message_at resolve_by closed_at escalated paused_at paused_minutes`},
	Campaign: {
		list:   "name status send_at cost owner",
		card:   "send_at owner",
		header: "send_at cost owner",
		create: "name description",
		page:   "Campaign: name description cost owner started_at finished_at",
		hidden: "audience filter exclude purpose template sender sender_name reply_to hourly_limit last_error checksum test_to"},
	HeldEmail: {
		list:   "subject sender mailbox reason status at",
		card:   "sender reason at",
		header: "sender mailbox reason at"},
	CampaignMember: {
		list:   "email campaign contact lead status skip_reason sent_at last_error",
		card:   "campaign sent_at",
		header: "campaign contact lead sent_at",
		create: "campaign contact lead email"},
	Quote: {
		list:   "number account status quote_date valid_until total owner",
		card:   "account total valid_until owner",
		header: "account total quote_date valid_until owner",
		page: `Quote: number account contact opportunity status quote_date valid_until payment_terms owner description
			` + addressesSection + "\n" + amountsSection},
	Order: {
		list:   "number account status order_date required_date total owner",
		card:   "account total order_date owner",
		header: "account total order_date required_date owner",
		page: `Order: number account contact quote opportunity status order_date purchase_order payment_terms owner description
			Delivery: required_date shipped_date shipment_status invoice_status ship_name
			` + addressesSection + "\n" + amountsSection},
	Invoice: {
		list:   "number account status invoice_date due_date total balance payment_status",
		card:   "account balance due_date",
		header: "account total balance invoice_date due_date",
		create: "account contact invoice_date payment_terms currency",
		page: `Invoice: number account contact order status invoice_date due_date payment_terms purchase_order owner description
			Payment: payment_status paid credited balance opening_paid opening_credited issued_territory issued_rate
			` + addressesSection + "\n" + amountsSection},
	CreditNote: {
		list:   "number invoice status credit_date reason total",
		card:   "invoice total credit_date",
		header: "invoice total credit_date",
		create: "invoice credit_date reason",
		page:   "Credit note: number invoice return_order status credit_date reason owner description\n" + amountsSection},
	Payment: {
		list:   "number account invoice payment_date method reference amount",
		card:   "account amount payment_date",
		header: "account invoice amount payment_date",
		create: "account invoice amount payment_date method reference"},
	Shipment: {
		list:   "tracking_number order status carrier shipped_date delivered_date",
		card:   "order carrier shipped_date",
		header: "order carrier shipped_date delivered_date",
		create: "order carrier tracking_number"},
	ReturnOrder: {
		list:   "number order status reason return_date",
		card:   "order reason return_date",
		header: "order reason return_date",
		create: "order reason return_date description"},
	Feedback: {
		list:   "kind score sentiment account contact given_at comment",
		card:   "account given_at comment",
		header: "account contact given_at",
		create: "kind score account contact comment"},
	Product: {list: "name code family unit_price active", card: "code family unit_price",
		header: "code family unit_price", create: "name code family unit_price tax_code unit"},
	Price: {list: "product book price min_quantity valid_from valid_until", card: "product price valid_from"},
	Article: {
		list:   "title status category language public owner",
		card:   "category language owner",
		header: "category language owner",
		create: "title body status category"},
	SavedReply: {list: "name body owner", card: "body", create: "name body"},

	QuoteLine:       lineLayout("quote"),
	OrderLine:       lineLayout("order"),
	InvoiceLine:     lineLayout("invoice"),
	CreditNoteLine:  lineLayout("credit_note"),
	OpportunityLine: lineLayout("opportunity"),
	ShipmentLine:    {list: "description shipment product quantity"},
	ReturnOrderLine: {list: "return_order product quantity"},
	ContactRole:     {list: "role opportunity contact primary", card: "opportunity contact", create: "opportunity contact role primary"},
	Competitor:      {list: "name opportunity price strengths weaknesses", card: "opportunity price", create: "opportunity name price"},
	StageChange:     {list: "from_stage to_stage opportunity amount"},
	Message:         {list: "body case from"},

	User: {list: "name email title team site roles active", card: "title email",
		header: "title email team site", hidden: "clock_changes session_generation credential_generation signature former_emails"},
	MessageTemplate: {list: "name language entity subject owner", create: "name language entity subject body"},
	Suppression:     {list: "email reason", create: "email reason"},
	Pipeline:        {list: "name description"},
	Stage:           {list: "name pipeline position probability forecast_category result"},
	SalesTarget:     {list: "month user amount", create: "user month amount"},
	ExchangeRate:    {list: "base currency valid_from rate", create: "base currency valid_from rate"},
	ServiceLevel:    {list: "code respond_minutes resolve_minutes calendar escalate_to", create: "code respond_minutes resolve_minutes calendar"},
	Queue:           {list: "name email description", create: "name email"},
	Calendar:        {list: "name hours holidays time_zone", hidden: "clock_changes"},
	WebForm:         {list: "title name creates active assignee queue", card: "name assignee", create: "title name creates form_fields"},
	TaxRate:         {list: "name rate is_default", create: "name rate is_default"},
	PaymentTerm:     {list: "name days end_of_month due_at_month_end is_default", create: "name days end_of_month due_at_month_end is_default"},
	Letterhead:      {list: "name site address tax_number email"},

	Allocation:  {list: "site product granted returned reserved shipped free", create: "site product granted"},
	Favorite:    {list: "entity record user"},
	MassUpdate:  {list: "name entity status changed refused created_by created_at", create: "name entity"},
	SavedView:   {list: "name entity created_by shared filter fields sort group", create: "name entity"},
	SavedReport: {list: "name entity created_by shared group measure period filter", create: "name entity"},

	crm.EntityRule:           {list: "name entity kind field expression active"},
	crm.EntityServiceAccount: {list: "name roles site addresses until idle_days active started"},
	crm.EntityBreakGlass:     {list: "user role site until approved_by unapproved reason ticket"},
}

func lineLayout(document string) builtinLayout {
	return builtinLayout{list: "description " + document + " product quantity unit_price amount", card: "quantity unit_price amount"}
}

// DefaultLayout returns the layout that a built-in entity has until an administrator changes it. It is empty for
// any other entity, and for built-in ones that users do not browse.
func DefaultLayout(id crm.EntityID) crm.Layout {
	l := builtinLayouts[id]
	out := crm.Layout{
		List:   strings.Fields(l.list),
		Card:   strings.Fields(l.card),
		Header: strings.Fields(l.header),
		Create: strings.Fields(l.create),
		Hidden: strings.Fields(l.hidden),
	}
	for line := range strings.Lines(l.page) {
		label, fields, _ := strings.Cut(strings.TrimSpace(line), ": ")
		out.Page = append(out.Page, crm.Section{Label: label, Fields: strings.Fields(fields)})
	}
	return out
}
