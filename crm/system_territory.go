package crm

// EntityTerritory is a set of records that sites are granted together.
const EntityTerritory EntityID = 3

// EntityPurge is a replica's receipt for dropping a territory's records.
const EntityPurge EntityID = 7

// Fields of a territory.
const (
	TerritoryCode   FieldID = 16
	TerritoryName   FieldID = 17
	TerritoryNumber FieldID = 18 // TerritoryID, assigned by the masters
)

func territoryEntity() *Entity {
	return &Entity{ID: EntityTerritory, Name: "territory", Label: "Territory", Plural: "Territories",
		Home: HomeShared, Scope: ScopeCompany, System: true, Title: []string{"name"},
		properties: SystemProperties{AffectsDecisions: true},
		Fields: []*Field{
			newField(TerritoryCode, "code", "Code", Text).with(unique).with(ignoreCase).with(searchable),
			newField(TerritoryName, "name", "Name", Text).with(required).with(searchable),
			newField(TerritoryNumber, "number", "Number", Integer).with(autoNumbered)}}
}

// Fields of a purge receipt.
const (
	PurgeSite      FieldID = 16
	PurgeNode      FieldID = 17
	PurgeTerritory FieldID = 18 // territory code
	PurgeRev       FieldID = 19 // revision at which the territory left the site
	PurgeCount     FieldID = 20 // records dropped
	PurgeRemaining FieldID = 21 // records of the territory that the replica still holds; expected to be 0
)

func purgeEntity() *Entity {
	return &Entity{ID: EntityPurge, Name: "purge", Label: "Purge", Plural: "Purges",
		Home: HomeHeadOffice, Scope: ScopeSite, System: true, Title: []string{"territory"}, Fields: []*Field{
			newField(PurgeSite, "site", "Site", Text).with(required).with(indexed),
			newField(PurgeNode, "node", "Node", Integer).with(required),
			newField(PurgeTerritory, "territory", "Territory", Text).with(required),
			newField(PurgeRev, "left_rev", "Removed at revision", Integer).with(required),
			newField(PurgeCount, "count", "Records purged", Integer),
			newField(PurgeRemaining, "left", "Records remaining", Integer)}}
}
