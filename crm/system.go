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

// systemEntities lists all system entities. A feature keeps the IDs, fields and properties of its own in one file. It
// may use any ID below FirstCustomEntity that no other built-in entity has ever had.
func systemEntities() []*Entity {
	single := []*Entity{
		entityEntity(), fieldEntity(), ruleEntity(),
		territoryEntity(), purgeEntity(), siteEntity(), nodeEntity(), joinTokenEntity(),
		reviewEntity(), mergeEntity(),
		permissionEntity(), credentialEntity(), serviceAccountEntity(), breakGlassEntity(),
		jobQueueEntity(), queuedJobEntity(), webhookEntity(), mirrorEntity(), pluginEntity(), modelEntity(),
		phoneLineEntity(), campaignClaimEntity(), consentRequestEntity(), logoEntity(),
	}
	return slices.Concat(single, erasureEntities(), workflowEntities(), mailboxEntities(), mailServerEntities())
}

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
