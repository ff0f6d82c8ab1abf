package crm

import "slices"

// systemEntities lists the system entities, which exist before any metadata record. Each has its ID, fields and
// properties in one file. IDs are part of the storage format: a new entity takes any ID below FirstCustomEntity that no
// built-in entity has ever had.
func systemEntities() []*Entity {
	single := []*Entity{
		entityEntity(), fieldEntity(), ruleEntity(),
		territoryEntity(), purgeEntity(), siteEntity(), nodeEntity(), joinTokenEntity(),
		reviewEntity(), mergeEntity(), notificationMailEntity(),
		permissionEntity(), credentialEntity(), serviceAccountEntity(), breakGlassEntity(), revocationEntity(),
		jobQueueEntity(), queuedJobEntity(), webhookEntity(), mirrorEntity(), pluginEntity(), modelEntity(),
		phoneLineEntity(), campaignClaimEntity(), consentRequestEntity(), retainedOptOutEntity(), logoEntity(),
		emailOriginalEntity(),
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
