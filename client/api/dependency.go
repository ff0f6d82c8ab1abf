package api

// A DependencyTarget is what a dependent uses: an entity, a field, an option of a field, or a record.
type DependencyTarget struct {
	Entity string `json:"entity"`
	Field  string `json:"field,omitempty"`
	Option string `json:"option,omitempty"`
	Record string `json:"record,omitempty"` // ID
}

// A Dependent is a definition that uses a target, or the records that link to it through one field.
type Dependent struct {
	Entity  string           `json:"entity" doc:"Such as workflow, rule or saved_report"`
	Label   string           `json:"label" doc:"Of the entity, in English; plural if records is set"`
	Name    string           `json:"name" doc:"Of the definition, or of the link field if records is set"`
	ID      string           `json:"id,omitempty" doc:"Set if the record API serves the definition"`
	Records int              `json:"records,omitempty" doc:"Number of linking records at this node"`
	Uses    DependencyTarget `json:"uses"`
}
