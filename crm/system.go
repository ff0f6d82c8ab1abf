package crm

import "slices"

// The system entities exist before any metadata record and describe the
// cluster itself. Their ids and field ids are part of the format.
const (
	EntityEntity         EntityID = 1 // metadata: an entity
	EntityField          EntityID = 2 // metadata: a field
	EntityTerritory      EntityID = 3
	EntitySite           EntityID = 4
	EntityNode           EntityID = 5
	EntityReview         EntityID = 6 // conflicts, parked and rejected edits
	EntityPurge          EntityID = 7 // a replica's receipt for dropping a territory's records
	EntityJoinToken      EntityID = 8
	EntityRule           EntityID = 9
	EntityMerge          EntityID = 10 // a merge of two records
	EntityPermission     EntityID = 11 // a role's permission on an entity
	EntityCredential     EntityID = 12 // a user's sign-in credential
	EntityServiceAccount EntityID = 13 // an API client with its own roles
	EntityBreakGlass     EntityID = 15 // a temporary extra role for a user
	EntityErasure        EntityID = 14 // an erasure of personal data, and which nodes have applied it
)

// Fields of the metadata records.
const (
	MetaNumber     FieldID = 16
	MetaName       FieldID = 17
	MetaDefinition FieldID = 18 // JSON of Entity or Field
	MetaEntity     FieldID = 19 // of a field: its entity's number
)

// Fields of a territory.
const (
	TerritoryCode   FieldID = 16
	TerritoryName   FieldID = 17
	TerritoryNumber FieldID = 18 // TerritoryID, assigned by the masters
)

// Fields of a site.
const (
	SiteName        FieldID = 16
	SiteCity        FieldID = 17
	SiteTerritories FieldID = 18 // codes of the granted territories
	SiteHome        FieldID = 19 // code of the default territory, used for records that are created at this site and belong to no account
	SiteCountry     FieldID = 20
	SiteLeaseHours  FieldID = 21 // how many hours the site may rely on cached permissions while offline; empty: 720
	SiteLanguage    FieldID = 22 // BCP 47 tag of the language by which the site's nodes sort lists; empty: no language
	SiteTimeZone    FieldID = 23 // IANA name; applies to users who have no time zone of their own

	SiteFileCacheMB  FieldID = 24 // MiB of files that the site keeps after downloading them on demand; empty or 0: it prefetches all
	SiteFileRateKbps FieldID = 25 // limit for file transfers in each direction, in kbit/s; empty or 0: none
)

// Fields of a node.
const (
	NodeNumber   FieldID = 16 // NodeID, assigned by the masters
	NodeSite     FieldID = 17 // site name
	NodeRole     FieldID = 18 // master or replica
	NodeSyncAddr FieldID = 19 // address of the sync port, if it can be dialed
	NodeHTTPAddr FieldID = 20 // address of the HTTP port
	NodeStatus   FieldID = 21 // active, removed
	NodeCity     FieldID = 22
	NodeRaftAddr FieldID = 23 // address of the Raft port of a master

	NodeSuffrage  FieldID = 24 // masters only: voter (the default) or nonvoter
	NodeAuditHead FieldID = 25 // tree head of its audit log, SIZE:ROOT
	NodeLease     FieldID = 26 // leader only: signed time until which branches may rely on cached permissions
	NodeProtocol  FieldID = 27 // newest protocol version that it supports; empty: not reported yet
)

// Fields of a review item.
const (
	ReviewKind       FieldID = 16 // conflict, collision, parked, rejected, duplicate, alert, notice
	ReviewStatus     FieldID = 17 // open, resolved, dismissed
	ReviewEntity     FieldID = 18 // name of the record's entity
	ReviewRecord     FieldID = 19 // id of the record, as text
	ReviewField      FieldID = 20 // name of the field; empty: the whole op
	ReviewCode       FieldID = 21 // error code that gives the reason
	ReviewMessage    FieldID = 22 // explanation for the user
	ReviewKept       FieldID = 23 // JSON: the winning value, with actor, node and time
	ReviewLost       FieldID = 24 // JSON: the losing or parked value
	ReviewBase       FieldID = 25 // JSON: the value before both edits, if known
	ReviewOps        FieldID = 26 // JSON: the ops to apply again (parked, rejected)
	ReviewNode       FieldID = 27 // number of the node that accepted the edit
	ReviewSeq        FieldID = 28
	ReviewActor      FieldID = 29 // the edit's author, or the user that the item is about
	ReviewDependsOn  FieldID = 30 // link to the review item of the rejection that this one depends on
	ReviewIntent     FieldID = 31
	ReviewAccount    FieldID = 32 // link to the root account, so that the item moves with it
	ReviewResolution FieldID = 33 // how it was resolved

	ReviewRule         FieldID = 34 // name of the rule that was broken
	ReviewRuleVersion  FieldID = 35 // revision at which that rule last changed
	ReviewAuthorSchema FieldID = 36 // version of the schema, rules included, that the author's node had

	ReviewInvariant FieldID = 37 // name of the invariant that a collision broke
	ReviewRelated   FieldID = 38 // the other records of a collision, as "entity:id"
	ReviewRemedies  FieldID = 39 // JSON: the Remedy list of a collision

	ReviewInternal FieldID = 40 // JSON: the values of internal fields, which ReviewOps omits; see InternalValues
)

// Fields of a merge record.
const (
	MergeEntity     FieldID = 16 // name of the entity of both records
	MergeRecord     FieldID = 17 // id of the merged record, as text
	MergeInto       FieldID = 18 // id of the surviving record, as text
	MergeTitle      FieldID = 19 // display name of the merged record
	MergeStatus     FieldID = 20 // merged, undone
	MergeTerritory  FieldID = 21 // number of the merged record's former territory
	MergeMovedLinks FieldID = 22 // the links that pointed to the merged record; see docs/internals/storage-format.md
	MergeKeys       FieldID = 70 // the unique values that now lead to the survivor; see MergedKey
)

// Fields of a purge receipt.
const (
	PurgeSite      FieldID = 16
	PurgeNode      FieldID = 17
	PurgeTerritory FieldID = 18 // territory code
	PurgeRev       FieldID = 19 // revision at which the territory left the site
	PurgeCount     FieldID = 20 // records dropped
	PurgeRemaining FieldID = 21 // records of the territory that the replica still holds; expected to be 0
)

// Fields of a join token.
const (
	JoinTokenID     FieldID = 16
	JoinTokenHash   FieldID = 17 // hex SHA-256; the secret itself is never stored
	JoinTokenSite   FieldID = 18
	JoinTokenRole   FieldID = 19
	JoinTokenUntil  FieldID = 20
	JoinTokenStatus FieldID = 21 // open, used, revoked
	JoinTokenNode   FieldID = 22
)

// Fields of a rule, read by [RuleOf].
const (
	RuleName       FieldID = 16
	RuleEntity     FieldID = 17 // entity name
	RuleKindField  FieldID = 18
	RuleField      FieldID = 19 // field name
	RuleExpression FieldID = 20
	RuleMessage    FieldID = 21
	RuleActive     FieldID = 22 // empty means yes
)

func newField(id FieldID, name, label string, k Kind) *Field {
	return &Field{ID: id, Name: name, Label: label, Kind: k}
}

func (f *Field) with(edit func(*Field)) *Field { edit(f); return f }

func unique(f *Field)                 { f.Unique, f.Required, f.Immutable = true, true, true }
func required(f *Field)               { f.Required = true }
func indexed(f *Field)                { f.Indexed = true }
func autoNumbered(f *Field)           { f.Indexed, f.ReadOnly = true, true }
func ignoreCase(f *Field)             { f.IgnoreCase = true }
func searchable(f *Field)             { f.Search = true }
func maxBytes(bytes int) func(*Field) { return func(f *Field) { f.Max = bytes } }
func options(values ...string) func(*Field) {
	return func(f *Field) {
		f.Indexed = true
		for _, v := range values {
			f.Options = append(f.Options, Option{Value: v, Label: optionLabels[v]})
		}
	}
}

// optionLabels holds the labels of the choice values that are unclear on their own.
var optionLabels = map[string]string{"move": "Transition", "parked": "Held for review"}

// privateEntity defines an entity that holds the state of one feature, which alone reads and writes it. By default only
// the masters have its records. They have no history, because frequent changes would displace that of business
// records, and no review items, because they hold no user's work.
func privateEntity(id EntityID, name, label string, indexes []Index, fields ...*Field) *Entity {
	return &Entity{ID: id, Name: name, Label: label, Plural: label + "s",
		Home: HomeHeadOffice, Scope: ScopeCompany, System: true, Secret: true,
		properties: SystemProperties{NoHistory: true, NoReviewItem: true},
		Title:      []string{fields[0].Name}, Indexes: indexes, Fields: fields}
}

func systemEntities() []*Entity {
	return append([]*Entity{
		logoEntity(),
		{ID: EntityEntity, Name: "entity", Label: "Object", Plural: "Objects",
			properties: SystemProperties{AffectsDecisions: true},
			Home:       HomeShared, Scope: ScopeCompany, System: true, Title: []string{"name"}, Fields: []*Field{
				newField(MetaNumber, "number", "Number", Integer).with(unique), newField(MetaName, "name", "Name", Text).with(unique),
				newField(MetaDefinition, "definition", "Definition", Text).with(required)}},
		{ID: EntityField, Name: "field", Label: "Field", Plural: "Fields",
			properties: SystemProperties{AffectsDecisions: true},
			Home:       HomeShared, Scope: ScopeCompany, System: true, Title: []string{"name"}, Fields: []*Field{
				newField(MetaNumber, "number", "Number", Integer).with(required), newField(MetaName, "name", "Name", Text).with(required),
				newField(MetaDefinition, "definition", "Definition", Text).with(required),
				newField(MetaEntity, "entity", "Object", Integer).with(required).with(indexed)}},
		{ID: EntityTerritory, Name: "territory", Label: "Territory", Plural: "Territories",
			properties: SystemProperties{AffectsDecisions: true},
			Home:       HomeShared, Scope: ScopeCompany, System: true, Title: []string{"name"}, Fields: []*Field{
				newField(TerritoryCode, "code", "Code", Text).with(unique).with(ignoreCase).with(searchable),
				newField(TerritoryName, "name", "Name", Text).with(required).with(searchable),
				newField(TerritoryNumber, "number", "Number", Integer).with(autoNumbered)}},
		{ID: EntitySite, Name: "site", Label: "Site", Plural: "Sites",
			properties: SystemProperties{AffectsDecisions: true},
			Home:       HomeShared, Scope: ScopeCompany, System: true, Title: []string{"name"}, Fields: append([]*Field{
				newField(SiteName, "name", "Name", Text).with(unique).with(ignoreCase).with(searchable),
				newField(SiteCity, "city", "City", Text).with(searchable),
				newField(SiteTerritories, "territories", "Territories", Choices), newField(SiteHome, "home_territory", "Default territory", Text),
				newField(SiteCountry, "country", "Country", Text), newField(SiteLanguage, "language", "Language", Text),
				newField(SiteLeaseHours, "lease_hours", "Offline time limit (hours)", Integer),
				newField(SiteFileCacheMB, "file_cache_mb", "File cache (MB)", Integer),
				newField(SiteFileRateKbps, "file_rate_kbps", "File transfer limit (kbit/s)", Integer),
				newField(SiteTimeZone, "time_zone", "Time zone", Text).with(maxBytes(64))}, siteSignInFields()...)},
		{ID: EntityNode, Name: "node", Label: "Node", Plural: "Nodes",
			Home: HomeShared, Scope: ScopeCompany, System: true, Title: []string{"number"}, Fields: append([]*Field{
				newField(NodeNumber, "number", "Number", Integer).with(autoNumbered), newField(NodeSite, "site", "Site", Text).with(required).with(indexed),
				newField(NodeRole, "role", "Role", Choice).with(required).with(options("master", "replica")),
				newField(NodeSyncAddr, "sync_address", "Sync address", Text), newField(NodeHTTPAddr, "http_address", "HTTP address", Text),
				newField(NodeStatus, "status", "Status", Choice).with(options("active", "removed")), newField(NodeCity, "city", "City", Text),
				newField(NodeRaftAddr, "raft_address", "Raft address", Text),
				newField(NodeSuffrage, "suffrage", "Voting status", Choice).with(options("voter", "nonvoter")),
				newField(NodeAuditHead, "audit_head", "Audit log tree head", Text),
				newField(NodeLease, "lease", "Lease", Text),
				newField(NodeProtocol, "protocol", "Protocol", Integer)}, append(serviceFields(), rolloutFields()...)...)},
		reviewEntity(),
		{ID: EntityPurge, Name: "purge", Label: "Purge", Plural: "Purges",
			Home: HomeHeadOffice, Scope: ScopeSite, System: true, Title: []string{"territory"}, Fields: []*Field{
				newField(PurgeSite, "site", "Site", Text).with(required).with(indexed), newField(PurgeNode, "node", "Node", Integer).with(required),
				newField(PurgeTerritory, "territory", "Territory", Text).with(required),
				newField(PurgeRev, "left_rev", "Removed at revision", Integer).with(required),
				newField(PurgeCount, "count", "Records purged", Integer), newField(PurgeRemaining, "left", "Records remaining", Integer)}},
		{ID: EntityJoinToken, Name: "join_token", Label: "Join token", Plural: "Join tokens",
			properties: SystemProperties{AffectsDecisions: true},
			Home:       HomeHeadOffice, Scope: ScopeCompany, System: true, Title: []string{"token"}, Fields: []*Field{
				newField(JoinTokenID, "token", "Token", Text).with(unique), newField(JoinTokenHash, "hash", "Hash", Text).with(required),
				newField(JoinTokenSite, "site", "Site", Text).with(required),
				newField(JoinTokenRole, "role", "Role", Choice).with(required).with(options("master", "replica")),
				newField(JoinTokenUntil, "until", "Valid until", Instant).with(required),
				newField(JoinTokenStatus, "status", "Status", Choice).with(options("open", "used", "revoked")),
				newField(JoinTokenNode, "node", "Node", Integer)}},
		pluginEntity(), phoneLineEntity(), modelEntity(),
		ruleEntity(), mergeEntity(), permissionEntity(), credentialEntity(), serviceAccountEntity(), breakGlassEntity(),
		jobQueueEntity(), queuedJobEntity(), webhookEntity(), mirrorEntity(), campaignClaimEntity(), consentRequestEntity(),
	}, slices.Concat(erasureEntities(), workflowEntities(), mailboxEntities(), mailServerEntities())...)
}

func ruleEntity() *Entity {
	return &Entity{ID: EntityRule, Name: "rule", Label: "Rule", Plural: "Rules",
		properties: SystemProperties{AffectsDecisions: true},
		Home:       HomeShared, Scope: ScopeCompany, System: true, Title: []string{"name"},
		Fields: []*Field{
			newField(RuleName, "name", "Name", Text).with(required).with(ignoreCase).with(searchable).with(maxBytes(120)).
				with(func(f *Field) { f.Unique = true }),
			newField(RuleEntity, "entity", "Object", Text).with(required).with(indexed),
			newField(RuleKindField, "kind", "Kind", Choice).with(required).with(options("validation", "required", "move", "default", "computed")),
			newField(RuleField, "field", "Field", Text),
			newField(RuleExpression, "expression", "Expression", Text).with(required).with(maxBytes(4096)),
			newField(RuleMessage, "message", "Message", Text).with(maxBytes(500)),
			newField(RuleActive, "active", "Active", Bool)}}
}

func mergeEntity() *Entity {
	return &Entity{ID: EntityMerge, Name: "merge", Label: "Merge", Plural: "Merges",
		properties: SystemProperties{AffectsDecisions: true, NoHistory: true}, // an unmerge must erase the saved values
		Home:       HomeRoot, Scope: ScopeTerritory, System: true, Title: []string{"title"}, Fields: []*Field{
			newField(MergeEntity, "of", "Object", Text).with(required), newField(MergeRecord, "record", "Record", Text).with(required).with(indexed),
			newField(MergeInto, "into", "Merged into", Text).with(required).with(indexed), newField(MergeTitle, "title", "Title", Text),
			newField(MergeStatus, "status", "Status", Choice).with(required).with(options(StatusMerged, StatusUndone)),
			newField(MergeTerritory, "territory_number", "Territory number", Integer), newField(MergeMovedLinks, "moved", "Records moved by the merge", Text),
			newField(MergeKeys, "keys", "Merged keys", Choices).with(indexed)}}
}

func reviewEntity() *Entity {
	kinds := options("conflict", KindCollision, "parked", "rejected", "duplicate", KindAlert, KindNotice)
	return &Entity{ID: EntityReview, Name: "review", Label: "Review item", Plural: "Review items",
		properties: SystemProperties{Erasable: true},
		Home:       HomeRoot, Scope: ScopeTerritory, System: true, Title: []string{"message"},
		Indexes: []Index{{ID: 1, Fields: []string{"status", "created_at"}}},
		Fields: []*Field{
			newField(ReviewKind, "kind", "Kind", Choice).with(required).with(kinds),
			newField(ReviewStatus, "status", "Status", Choice).with(required).with(options("open", "resolved", "dismissed")),
			newField(ReviewEntity, "entity", "Object", Text), newField(ReviewRecord, "record", "Record", Text).with(indexed),
			newField(ReviewField, "field", "Field", Text), newField(ReviewCode, "code", "Code", Text),
			newField(ReviewMessage, "message", "Message", Text), newField(ReviewKept, "kept", "Current value", Text),
			newField(ReviewLost, "lost", "Overwritten value", Text), newField(ReviewBase, "base", "Original value", Text),
			newField(ReviewOps, "ops", "Edit", Text), newField(ReviewNode, "node", "Node", Integer).with(indexed),
			newField(ReviewSeq, "seq", "Sequence number", Integer), newField(ReviewActor, "actor", "Actor", Text),
			newField(ReviewDependsOn, "depends_on", "Depends on", Link).with(func(f *Field) { f.Target = "review" }),
			newField(ReviewIntent, "intent", "Operation", Text), newField(ReviewAccount, "account", "Account", Link),
			newField(ReviewResolution, "resolution", "Resolution", Text), newField(ReviewRule, "rule", "Rule", Text),
			newField(ReviewRuleVersion, "rule_version", "Rule version", Integer),
			newField(ReviewAuthorSchema, "known_version", "Author's schema version", Integer),
			newField(ReviewInvariant, "invariant", "Invariant", Text), newField(ReviewRelated, "related", "Related records", Choices).with(indexed),
			newField(ReviewRemedies, "remedies", "Remedies", Text),
			newField(ReviewInternal, "internal", "Details at issue", Text).with(func(f *Field) { f.ReadOnly, f.Internal = true, true })}}
}
