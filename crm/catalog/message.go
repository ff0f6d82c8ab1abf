package catalog

import "github.com/tradepost-crm/tradepost/crm"

// message is what a customer and the people here write to each other about a case. All that is said of
// it among ourselves is an activity, which no customer sees.
func message() *crm.Entity {
	return &crm.Entity{ID: Message, Name: "message", Label: "Message", Plural: "Messages", Home: crm.HomeRoot, Parent: "case", Owned: true, Title: []string{"body"},
		Fields: []*crm.Field{
			externalID("CaseCommentId", "Comment ID", "Legacy ID"),
			owner("Message owner"),
			link(18, "case", "Case", "case", required, fixed, alias("CaseId", "Ticket", "Ticket ID")),
			text(19, "body", "Text", required, fixed, search, limit(16<<10), alias("CommentBody", "Comment", "Message")),
			choice(20, "from", "From", options("customer", "company"), derived, alias("Author", "Sender")),
		}}
}
