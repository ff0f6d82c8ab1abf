package crm

// EntityServiceAccount is an API client with its own roles.
const EntityServiceAccount EntityID = 13

// Fields of a service account, read by package access.
const (
	ServiceAccountName        FieldID = 16
	ServiceAccountRoles       FieldID = 17 // role names; an account without any can only read metrics
	ServiceAccountSite        FieldID = 18 // access level "territory" covers this site's territories; if empty, it covers only shared records
	ServiceAccountAddresses   FieldID = 19 // allowed source ranges, such as 10.1.0.0/16; empty: any
	ServiceAccountUntil       FieldID = 20
	ServiceAccountIdleDays    FieldID = 21 // a node refuses the account if it was not used at that node for this many days; empty: 14
	ServiceAccountActive      FieldID = 22 // empty means yes
	ServiceAccountStarted     FieldID = 23 // when it was last confirmed to be in use
	ServiceAccountKeyHash     FieldID = 24 // hex hash of the API key
	ServiceAccountOldKeyHash  FieldID = 25 // hex hash of the previous API key
	ServiceAccountOldKeyUntil FieldID = 26 // when the previous API key expires
)

func serviceAccountEntity() *Entity {
	return &Entity{ID: EntityServiceAccount, Name: "service_account", Label: "Service account", Plural: "Service accounts",
		Home: HomeShared, Scope: ScopeCompany, System: true, Title: []string{"name"},
		properties: SystemProperties{AffectsDecisions: true},
		Fields: []*Field{
			newField(ServiceAccountName, "name", "Name", Text).with(unique).with(ignoreCase).with(maxBytes(64)),
			newField(ServiceAccountRoles, "roles", "Roles", Choices), newField(ServiceAccountSite, "site", "Site", Text).with(indexed),
			newField(ServiceAccountAddresses, "addresses", "Addresses", Choices), newField(ServiceAccountUntil, "until", "Expires", Instant).with(required),
			newField(ServiceAccountIdleDays, "idle_days", "Inactivity limit (days)", Integer), newField(ServiceAccountActive, "active", "Active", Bool),
			newField(ServiceAccountStarted, "started", "Started", Instant),
			newField(ServiceAccountKeyHash, "token_hash", "API key hash", Text).with(required).with(indexed),
			newField(ServiceAccountOldKeyHash, "old_token_hash", "Previous API key hash", Text).with(indexed),
			newField(ServiceAccountOldKeyUntil, "old_until", "Previous API key expires", Instant)}}
}
