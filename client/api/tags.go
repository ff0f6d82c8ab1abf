package api

// A TagCount is an element of a multi-value field, and how many records have it.
type TagCount struct {
	Tag   string `json:"tag"`
	Count int    `json:"count"`
}
