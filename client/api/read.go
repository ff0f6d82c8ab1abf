package api

// A Hit is one item of a search.
type Hit struct {
	ID     string `json:"id"`
	Entity string `json:"entity"`
	Title  string `json:"title"`
	Token  string `json:"token"`
}
