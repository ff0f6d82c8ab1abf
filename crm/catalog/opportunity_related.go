package catalog

import "github.com/tradepost-crm/tradepost/crm"

// contactRole is the role that a contact plays in an opportunity.
func contactRole() *crm.Entity {
	return &crm.Entity{ID: ContactRole, Name: "contact_role", Label: "Contact role", Plural: "Contact roles",
		Home: crm.HomeRoot, Scope: crm.ScopeTerritory, Parent: "opportunity", Owned: true,
		Title: []string{"role"},
		Fields: []*crm.Field{
			externalID("OpportunityContactRoleId", "Legacy ID"),
			owner("Contact role owner"),
			link(18, "opportunity", "Opportunity", "opportunity", required, immutable, alias("OpportunityId", "Opportunity.Name", "Deal", "Deal name")),
			link(19, "contact", "Contact", "contact", required, alias("ContactId", "Contact.Name", "Person")),
			choice(20, "role", "Role", indexed,
				options("decision_maker", "economic_buyer", "influencer", "evaluator", "user", "blocker", "other"),
				alias("Contact role", "Buying role")),
			yesNo(21, "primary", "Primary", alias("IsPrimary")),
			text(22, "description", "Description", alias("Notes", "Comments")),
		}}
}

// competitor is a company that competes for an opportunity.
func competitor() *crm.Entity {
	return &crm.Entity{ID: Competitor, Name: "competitor", Label: "Competitor", Plural: "Competitors",
		Home: crm.HomeRoot, Scope: crm.ScopeTerritory, Parent: "opportunity", Owned: true,
		Title: []string{"name"},
		Fields: []*crm.Field{
			externalID("OpportunityCompetitorId", "Legacy ID"),
			owner("Competitor owner"),
			link(18, "opportunity", "Opportunity", "opportunity", required, immutable, alias("OpportunityId", "Opportunity.Name", "Deal", "Deal name")),
			text(19, "name", "Name", required, indexed, searchable, maxBytes(255), alias("CompetitorName", "Competitor")),
			money(20, "price", "Competitor price", alias("Bid", "Offer")),
			text(21, "strengths", "Strengths"),
			text(22, "weaknesses", "Weaknesses"),
			yesNo(23, "won", "Lost to this competitor", alias("IsWinner")),
		}}
}

// feedback is a customer's survey response: a CSAT score from 1 to 5 or an NPS score from 0 to 10. It may
// refer to a case or an order.
func feedback() *crm.Entity {
	return &crm.Entity{ID: Feedback, Name: "feedback", Label: "Feedback", Plural: "Feedback",
		Home: crm.HomeRoot, Scope: crm.ScopeTerritory, Parent: "account",
		Title:   []string{"kind", "score"},
		Indexes: []crm.Index{{ID: 1, Fields: []string{"account", "given_at"}}, {ID: 2, Fields: []string{"kind", "given_at"}}},
		Fields: []*crm.Field{
			externalID("FeedbackId", "SurveyResponseId", "Legacy ID"),
			owner("Feedback owner"),
			choice(18, "kind", "Survey type", required, defaultValue("csat"), options("csat", "nps", "review"), alias("Survey")),
			integer(19, "score", "Score", alias("Rating", "Answer")),
			text(20, "comment", "Comment", searchable, maxBytes(16<<10), alias("Comments", "Text", "Remarks")),
			instant(21, "given_at", "Response date", required, indexed, alias("Date", "Answered at", "Submitted at")),
			link(22, "account", "Account", "account", alias("AccountId", "AccountName", "Company", "Company name", "Customer")),
			link(23, "contact", "Contact", "contact", alias("ContactId", "Contact.Name", "Person")),
			link(24, "case", "Case", "case", alias("CaseId", "Case number", "Ticket", "Ticket ID")),
			link(25, "order", "Order", "order", alias("OrderId", "OrderNumber", "Order.OrderNumber")),
			choice(26, "sentiment", "Sentiment", options("promoter", "passive", "detractor", "satisfied", "neutral", "dissatisfied"), derived),
		}}
}
