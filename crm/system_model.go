package crm

// EntityModel is a saved analysis with its fitted parameters. Every node holds its records, and only a master can change
// them. It is secret, because access to a model depends on access to its inputs.
const EntityModel EntityID = 92

// Fields of a model.
const (
	ModelName       FieldID = 16
	ModelKind       FieldID = 17
	ModelSettings   FieldID = 18 // JSON object of strings
	ModelSchedule   FieldID = 19
	ModelRequested  FieldID = 20 // number of the latest request for a fit
	ModelCompleted  FieldID = 21 // the value of ModelRequested at the latest attempt
	ModelParameters FieldID = 22 // JSON, compressed with DEFLATE
	ModelFit        FieldID = 23 // JSON: the attempt that produced the parameters
	ModelHistory    FieldID = 24 // JSON: the latest attempts, newest first
)

// Size limits of a model's fields, in bytes. The result of an attempt fits in one mutation.
const (
	MaxModelSettings   = 8 << 10
	MaxModelParameters = 40 << 10
	MaxModelHistory    = 16 << 10
)

func modelEntity() *Entity {
	return &Entity{ID: EntityModel, Name: "analytics_model", Label: "Model", Plural: "Models",
		properties: SystemProperties{NoHistory: true, NoReviewItem: true, CallerAuthorizes: true},
		Home:       HomeShared, Scope: ScopeCompany, System: true, Secret: true,
		Title: []string{"name"}, Fields: []*Field{
			newField(ModelName, "name", "Name", Text).with(unique), newField(ModelKind, "kind", "Kind", Text),
			newField(ModelSettings, "settings", "Settings", Text).with(maxBytes(MaxModelSettings)), newField(ModelSchedule, "schedule", "Schedule", Text),
			newField(ModelRequested, "requested", "Requested", Integer), newField(ModelCompleted, "completed", "Completed", Integer),
			newField(ModelParameters, "parameters", "Parameters", File).with(maxBytes(MaxModelParameters)),
			newField(ModelFit, "fit", "Fit", Text), newField(ModelHistory, "history", "History", Text).with(maxBytes(MaxModelHistory))}}
}
