package api

// A View is a saved list of an entity. Filter, Fields and Sort have the syntax of a list request.
type View struct {
	ID     string `json:"id,omitempty" readOnly:"true"`
	Name   string `json:"name"`
	Entity string `json:"entity"`
	Filter string `json:"filter,omitempty"`
	Fields string `json:"fields,omitempty"` // columns; empty: all
	Sort   string `json:"sort,omitempty"`
	Group  string `json:"group,omitempty"`              // a field by whose values the records stand together
	Shared bool   `json:"shared,omitempty"`             // everybody sees it
	By     string `json:"by,omitempty" readOnly:"true"` // whose view it is
}
