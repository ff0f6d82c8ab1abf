package api

// A TagCount is an element of a multi-value field, and how many records have it.
type TagCount struct {
	Tag   string `json:"tag"`
	Count int    `json:"count"`
}

// TagCounts lists the elements of a multi-value field, the most common first.
type TagCounts struct {
	Basis
	Items []TagCount `json:"items"`
}
