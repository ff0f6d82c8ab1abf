package api

// A FavoriteRequest names the record to add to the caller's favorites.
type FavoriteRequest struct {
	Entity string `json:"entity"`
	Record string `json:"record" format:"uuid"`
}
