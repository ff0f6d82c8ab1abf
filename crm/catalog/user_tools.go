package catalog

import "github.com/tradepost-crm/tradepost/crm"

// savedView is a saved list view. It is private to its creator unless it is shared.
func savedView() *crm.Entity {
	return &crm.Entity{ID: SavedView, Name: "saved_view", Label: "Saved view", Plural: "Saved views",
		Home: crm.HomeShared, Scope: crm.ScopeTerritory,
		Title:   []string{"name"},
		Indexes: []crm.Index{{ID: 1, Fields: []string{"entity", "name"}}},
		Fields: []*crm.Field{
			externalID("List view ID"),
			owner("View owner"),
			text(18, "name", "Name", required, maxBytes(120), alias("View name", "Title")),
			text(19, "entity", "Object", required, immutable, maxBytes(64), alias("Module")),
			text(20, "filter", "Filter", maxBytes(8<<10), alias("Criteria")),
			text(21, "fields", "Columns", maxBytes(2000)),
			text(22, "sort", "Sort by", maxBytes(500), alias("Order by")),
			text(23, "group", "Group by", maxBytes(64)),
			yesNo(24, "shared", "Shared", alias("Public")),
		}}
}

// favorite is a user's shortcut to a record.
func favorite() *crm.Entity { return bookmark(Favorite, "favorite", "Favorite", "Favorites") }

// follow subscribes a user to notifications about a record.
func follow() *crm.Entity { return bookmark(Follow, "follow", "Followed record", "Followed records") }

// bookmark defines the entries of a personal list of records.
func bookmark(id crm.EntityID, name, label, plural string) *crm.Entity {
	return &crm.Entity{ID: id, Name: name, Label: label, Plural: plural, Home: crm.HomeShared, Scope: crm.ScopeTerritory, Title: []string{"entity"},
		Fields: []*crm.Field{
			externalID(),
			owner(),
			text(18, "entity", "Object", required, immutable, maxBytes(64)),
			text(19, "record", "Record", required, immutable, indexed, maxBytes(36)),
			text(20, "user", "User", required, immutable, indexed, ignoreCase, maxBytes(255)),
		}}
}

// notificationState holds the keys of the notifications that a user has read, and their subscriptions.
func notificationState() *crm.Entity {
	return &crm.Entity{ID: NotificationState, Name: "notification_state",
		Label: "Notification state", Plural: "Notification states",
		Home: crm.HomeShared, Scope: crm.ScopeTerritory,
		Title: []string{"user"},
		Fields: []*crm.Field{
			externalID(),
			owner(),
			text(18, "user", "User", required, immutable, ignoreCase, maxBytes(255)),
			choices(19, "read", "Read notifications"),
			choice(20, "email_notifications", "Email notifications", options("reminders", "all")),
			text(21, "locale", "Language", maxBytes(35)),               // of the emails, unless the user has one
			text(22, "calendar_token", "Calendar link", maxBytes(255)), // its hash, and the user's generation
		}}
}

// massUpdate is one change applied to all records that match a filter. It runs in batches of one mutation
// each, and a massUpdatePart lists the records of each batch.
func massUpdate() *crm.Entity {
	return &crm.Entity{ID: MassUpdate, Name: "mass_update", Label: "Mass update", Plural: "Mass updates",
		Home: crm.HomeRoot, Scope: crm.ScopeTerritory,
		Title: []string{"name"},
		Fields: []*crm.Field{
			externalID(),
			owner(),
			text(18, "name", "Description", required, maxBytes(500)),
			text(19, "entity", "Object", required, immutable, maxBytes(64)),
			text(20, "filter", "Filter", immutable, maxBytes(8<<10)),
			choice(21, "status", "Status", required, defaultValue("running"), options("running", "done", "undone")),
			integer(22, "changed", "Updated"),
			integer(23, "refused", "Failed"),
		}}
}

func massUpdatePart() *crm.Entity {
	return &crm.Entity{ID: MassUpdatePart, Name: "mass_update_part",
		Label: "Mass update batch", Plural: "Mass update batches",
		Home: crm.HomeRoot, Scope: crm.ScopeTerritory, Parent: "mass_update", Owned: true,
		Title: []string{"mass_update"},
		Fields: []*crm.Field{
			externalID(),
			owner(),
			link(18, "mass_update", "Mass update", "mass_update", required, immutable),
			text(19, "records", "Records", required, immutable, maxBytes(16<<10)),
		}}
}

// duplicateDismissal marks two similar records as not duplicates. It is replicated to every branch, so it
// holds only IDs and no customer data.
func duplicateDismissal() *crm.Entity {
	return &crm.Entity{ID: DuplicateDismissal, Name: "dismissed_duplicate",
		Label: "Dismissed duplicate", Plural: "Dismissed duplicates",
		Home: crm.HomeShared, Scope: crm.ScopeTerritory,
		Title: []string{"entity"},
		Fields: []*crm.Field{
			externalID(),
			owner(),
			text(18, "entity", "Object", required, immutable, maxBytes(64)),
			text(19, "record", "Record", required, immutable, indexed, maxBytes(36)),
			text(20, "other", "Other record", required, immutable, indexed, maxBytes(36)),
		}}
}

// share gives a user or a team access to a record and its child records beyond what their roles allow. It
// is replicated to every branch, so it holds no customer data.
func share() *crm.Entity {
	return &crm.Entity{ID: Share, Name: "share", Label: "Share", Plural: "Shares", Home: crm.HomeShared, Scope: crm.ScopeTerritory, Title: []string{"entity"},
		Fields: []*crm.Field{
			externalID(),
			owner(),
			text(18, "entity", "Object", required, immutable, maxBytes(64)),
			text(19, "record", "Record", required, immutable, indexed, maxBytes(36)),
			link(20, "user", "User", "user", immutable),
			setting(21, "team", "Team", "team", immutable),
			yesNo(22, "edit", "Can edit"),
		}}
}
