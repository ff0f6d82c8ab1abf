package api

// A SearchHit is one search result.
type SearchHit struct {
	ID     string `json:"id"`
	Entity string `json:"entity"`
	Title  string `json:"title"`
	ETag   string `json:"etag"`
}

// A RecordList is one page of records.
type RecordList struct {
	Items []Record `json:"items"`
	Next  string   `json:"next,omitempty" doc:"Cursor of the next page; absent on the last page"`
	Count *int     `json:"count,omitempty" doc:"Total number of matching records; present only if it is known without a scan"`
}
