package api

// A View is a saved view: a named filter, column list and sort order for an entity. Filter, Fields and
// Sort have the same syntax as the parameters of a list request.
type View struct {
	ID     string `json:"id,omitempty" readOnly:"true"`
	Name   string `json:"name"`
	Entity string `json:"entity"`
	Filter string `json:"filter,omitempty"`
	Fields string `json:"fields,omitempty"` // the columns to show; empty means all
	Sort   string `json:"sort,omitempty"`
	Group  string `json:"group,omitempty"`                 // the field to group records by
	Shared bool   `json:"shared,omitempty"`                // visible to all users
	Owner  string `json:"owner,omitempty" readOnly:"true"` // the user who owns the view
}
