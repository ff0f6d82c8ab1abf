package crm

// EntityMerge is a merge of two records.
const EntityMerge EntityID = 10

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

func mergeEntity() *Entity {
	return &Entity{ID: EntityMerge, Name: "merge", Label: "Merge", Plural: "Merges",
		Home: HomeRoot, Scope: ScopeTerritory, System: true, Title: []string{"title"},
		properties: SystemProperties{AffectsDecisions: true, NoHistory: true}, // an unmerge must erase the saved values
		Fields: []*Field{
			newField(MergeEntity, "of", "Object", Text).with(required),
			newField(MergeRecord, "record", "Record", Text).with(required).with(indexed),
			newField(MergeInto, "into", "Merged into", Text).with(required).with(indexed),
			newField(MergeTitle, "title", "Title", Text),
			newField(MergeStatus, "status", "Status", Choice).with(required).with(options(StatusMerged, StatusUndone)),
			newField(MergeTerritory, "territory_number", "Territory number", Integer),
			newField(MergeMovedLinks, "moved", "Records moved by the merge", Text),
			newField(MergeKeys, "keys", "Merged keys", Choices).with(indexed)}}
}
