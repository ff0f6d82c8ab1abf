package crm

// EntityRule is a [Rule].
const EntityRule EntityID = 9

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

func ruleEntity() *Entity {
	return &Entity{ID: EntityRule, Name: "rule", Label: "Rule", Plural: "Rules",
		Home: HomeShared, Scope: ScopeCompany, System: true, Title: []string{"name"},
		properties: SystemProperties{AffectsDecisions: true},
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
