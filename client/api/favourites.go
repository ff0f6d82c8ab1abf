package api

// A FavouriteRequest names the record to add to the caller's favorites.
type FavouriteRequest struct {
	Entity string `json:"entity"`
	Record string `json:"record" format:"uuid"`
}
