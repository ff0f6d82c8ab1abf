package crm

// EntityReview is a review item, such as a conflict or a parked or rejected edit.
const EntityReview EntityID = 6

// KindCollision is the kind of review item that reports concurrent edits which together break an
// invariant that spans records, such as two credit notes that add up to more than their invoice.
const KindCollision = "collision"

// A Remedy is one way to resolve a collision. A review item stores its remedies as a JSON array.
type Remedy struct {
	Action string   `json:"action"` // what the remedy does to the record, such as void or restore
	Entity string   `json:"entity"`
	Record string   `json:"record"`
	Ops    []OpJSON `json:"ops,omitempty"` // the edit that applies the remedy
}

// ResolutionRepaired is the resolution of a collision that closed itself, because a later edit repaired
// its records.
const ResolutionRepaired = "repaired"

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

	ReviewDecision FieldID = 235 // ID of the bulk decision that closed it

	ReviewRule         FieldID = 34 // name of the rule that was broken
	ReviewRuleVersion  FieldID = 35 // revision at which that rule last changed
	ReviewAuthorSchema FieldID = 36 // version of the schema, rules included, that the author's node had

	ReviewInvariant FieldID = 37 // name of the invariant that a collision broke
	ReviewRelated   FieldID = 38 // the other records of a collision, as "entity:id"
	ReviewRemedies  FieldID = 39 // JSON: the Remedy list of a collision

	ReviewInternal FieldID = 40 // JSON: the values of internal fields, which ReviewOps omits; see InternalValues

	ReviewDispute    FieldID = 230 // key shared by the entries of one review item; see DisputeKind
	ReviewRepairable FieldID = 231 // equals ReviewRecord if an edit of the record can update or close the item
)

func reviewEntity() *Entity {
	kinds := options("conflict", KindCollision, "parked", "rejected", "duplicate", KindAlert, KindNotice)
	lookupKey := func(f *Field) { f.Indexed, f.ReadOnly = true, true }
	return &Entity{ID: EntityReview, Name: "review", Label: "Review item", Plural: "Review items",
		Home: HomeRoot, Scope: ScopeTerritory, System: true, Title: []string{"message"},
		properties: SystemProperties{Erasable: true},
		Indexes:    []Index{{ID: 1, Fields: []string{"status", "created_at"}}},
		Fields: []*Field{
			newField(ReviewKind, "kind", "Kind", Choice).with(required).with(kinds),
			newField(ReviewStatus, "status", "Status", Choice).with(required).with(options("open", "resolved", "dismissed")),
			newField(ReviewEntity, "entity", "Object", Text),
			newField(ReviewRecord, "record", "Record", Text).with(indexed),
			newField(ReviewField, "field", "Field", Text),
			newField(ReviewCode, "code", "Code", Text),
			newField(ReviewMessage, "message", "Message", Text),
			newField(ReviewKept, "kept", "Current value", Text),
			newField(ReviewLost, "lost", "Overwritten value", Text),
			newField(ReviewBase, "base", "Original value", Text),
			newField(ReviewOps, "ops", "Edit", Text),
			newField(ReviewNode, "node", "Node", Integer).with(indexed),
			newField(ReviewSeq, "seq", "Sequence number", Integer),
			newField(ReviewActor, "actor", "Actor", Text),
			newField(ReviewDependsOn, "depends_on", "Depends on", Link).with(func(f *Field) { f.Target = "review" }),
			newField(ReviewIntent, "intent", "Operation", Text),
			newField(ReviewAccount, "account", "Account", Link),
			newField(ReviewResolution, "resolution", "Resolution", Text),
			newField(ReviewRule, "rule", "Rule", Text),
			newField(ReviewRuleVersion, "rule_version", "Rule version", Integer),
			newField(ReviewAuthorSchema, "known_version", "Author's schema version", Integer),
			newField(ReviewInvariant, "invariant", "Invariant", Text),
			newField(ReviewRelated, "related", "Related records", Choices).with(indexed),
			newField(ReviewRemedies, "remedies", "Remedies", Text),
			newField(ReviewInternal, "internal", "Details at issue", Text).with(func(f *Field) { f.ReadOnly, f.Internal = true, true }),
			newField(ReviewDispute, "dispute", "Dispute", Text).with(lookupKey),
			newField(ReviewRepairable, "repairable", "Record to repair", Text).with(lookupKey),
			newField(ReviewDecision, "decision", "Decision", Text).with(indexed).with(maxBytes(MaxName))}}
}
