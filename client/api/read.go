package api

// A Hit is one item of a search.
type Hit struct {
	ID     string `json:"id"`
	Entity string `json:"entity"`
	Title  string `json:"title"`
	Token  string `json:"token"`
}

// A Page is a page of a list of records.
type Page struct {
	Items []Item `json:"items"`
	Next  string `json:"next,omitempty" doc:"Cursor of the next page; absent on the last page"`
	Count *int   `json:"count,omitempty" doc:"Number of records in the whole list, where it is known without reading them"`
}
