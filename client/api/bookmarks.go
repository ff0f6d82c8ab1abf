package api

// A BookmarkRequest names the record to add to the caller's favorites, or to follow.
type BookmarkRequest struct {
	Entity string `json:"entity"`
	Record string `json:"record" format:"uuid"`
}
