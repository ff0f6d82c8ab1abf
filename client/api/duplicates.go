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
