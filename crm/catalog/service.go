package catalog

import "github.com/tradepost-crm/tradepost/crm"

// calendar defines business hours. Head office can set up one for each site.
func calendar() *crm.Entity {
	return &crm.Entity{ID: Calendar, Name: "calendar", Label: "Calendar", Plural: "Calendars",
		Home: crm.HomeShared, Scope: crm.ScopeCompany,
		Title: []string{"name"},
		Fields: []*crm.Field{
			externalID("BusinessHoursId", "Legacy ID"),
			owner("Calendar owner"),
			text(18, "name", "Name", required, unique, ignoreCase, searchable, maxBytes(120), alias("Business hours name", "Calendar name")),
			text(19, "hours", "Business hours", maxBytes(1000), alias("Opening hours", "Working hours")),
			text(20, "holidays", "Holidays", maxBytes(32<<10), alias("Closed on")),
			text(21, "time_zone", "Time zone", maxBytes(64), alias("TimeZoneSidKey", "TZ")),
			text(22, "clock_changes", "Time zone transitions", maxBytes(8<<10)),
		}}
}

// serviceLevel sets the response and resolution targets for cases, in business time. It is selected by
// code: an urgent case of an account with the service level "gold" uses the first of "gold/urgent",
// "gold", "urgent" and "standard" that exists.
func serviceLevel() *crm.Entity {
	return asSetting(&crm.Entity{ID: ServiceLevel, Name: "service_level", Label: "Service level",
		Plural: "Service levels", Home: crm.HomeShared, Scope: crm.ScopeCompany, Title: []string{"code"},
		Fields: []*crm.Field{
			externalID("SlaProcessId", "EntitlementId", "Legacy ID"),
			owner("Service level owner"),
			text(18, "code", "Code", required, unique, ignoreCase, searchable, maxBytes(120), alias("Name", "Service level", "SLA")),
			link(19, "calendar", "Calendar", "calendar", alias("BusinessHoursId", "Business hours")),
			integer(20, "respond_minutes", "Response target (min)", alias("First response time", "Response time")),
			integer(21, "resolve_minutes", "Resolution target (min)", alias("Resolution time", "Solution time")),
			link(22, "escalate_to", "Escalate to", "queue", alias("Escalation queue")),
		}})
}

// queue holds cases and tasks until they are assigned to a user.
func queue() *crm.Entity {
	return &crm.Entity{ID: Queue, Name: "queue", Label: "Queue", Plural: "Queues", Home: crm.HomeShared, Scope: crm.ScopeCompany, Title: []string{"name"},
		Fields: []*crm.Field{
			externalID("QueueId", "GroupId", "Legacy ID"),
			owner("Queue owner"),
			text(18, "name", "Name", required, unique, ignoreCase, searchable, maxBytes(120), alias("Queue name", "Team", "Group")),
			text(19, "description", "Description", alias("Notes")),
			email(20, "email", "Email", alias("Email address", "Queue email")),
			text(165, "site", "Site", lookup(crm.LookupSite), indexed, maxBytes(120)), // receives the cases of unknown senders
		}}
}

// article is a knowledge base article.
func article() *crm.Entity {
	return &crm.Entity{ID: Article, Name: "article", Label: "Article", Plural: "Articles",
		Home: crm.HomeShared, Scope: crm.ScopeTerritory,
		Title:   []string{"title"},
		Indexes: []crm.Index{{ID: 1, Fields: []string{"status", "title"}}},
		Fields: []*crm.Field{
			externalID("KnowledgeArticleId", "ArticleNumber", "Legacy ID"),
			owner("Article owner", "Author"),
			text(18, "title", "Title", required, searchable, maxBytes(255), alias("Question", "Subject", "Name")),
			text(19, "body", "Body", searchable, maxBytes(32<<10), alias("Answer", "Text", "Content")),
			choice(20, "status", "Status", required, defaultValue("draft"), options("draft", "published", "archived"), alias("PublishStatus", "State")),
			choice(21, "category", "Category", indexed, alias("Topic", "Data category")),
			choice(22, "language", "Language", indexed, alias("Locale", "Lang")),
			choices(23, "tags", "Tags", alias("Keywords", "Labels")),
			yesNo(24, "public", "Visible to customers", alias("IsVisibleInPkb", "External")),
		}}
}

// savedReply is a text that agents can insert into a reply to a case.
func savedReply() *crm.Entity {
	return &crm.Entity{ID: SavedReply, Name: "saved_reply", Label: "Saved reply", Plural: "Saved replies",
		Home: crm.HomeShared, Scope: crm.ScopeTerritory,
		Title: []string{"name"},
		Fields: []*crm.Field{
			externalID("QuickTextId", "Legacy ID"),
			owner("Reply owner"),
			text(18, "name", "Name", required, indexed, searchable, maxBytes(120), alias("Title", "Macro", "Snippet")),
			text(19, "body", "Text", required, searchable, maxBytes(16<<10), alias("Message")),
		}}
}
