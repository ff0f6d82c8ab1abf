package api

// A Duplicate is two records that may stand for the same, or one that a draft may repeat.
type Duplicate struct {
	Records []Hit    `json:"records"` // the older one first; of a draft only the other
	Score   int      `json:"score"`   // 60 is worth a look, 100 hardly by chance
	Sure    bool     `json:"sure"`    // beyond doubt
	Reasons []string `json:"reasons"` // "same e-mail"
}

// Duplicates are what was found, the likeliest first.
type Duplicates struct {
	Items []Duplicate `json:"items"`
	Count int         `json:"count"` // of all pairs, also those over the limit
}

// A MergeRequest merges a record into another. Restoring the record undoes the merge.
type MergeRequest struct {
	Into string   `json:"into" format:"uuid" doc:"The record that remains"`
	Take []string `json:"take,omitempty" doc:"Fields whose values it takes from the other record. It also takes the values that it lacks."`
}

// A DistinguishRequest states that two similar records are not duplicates.
type DistinguishRequest struct {
	From string `json:"from" format:"uuid" doc:"The similar record"`
}
