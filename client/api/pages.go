package api

// A PicturedTOTP is what a telephone is given.
type PicturedTOTP struct {
	Secret  string `json:"secret"`  // to be typed where there is no camera
	Picture string `json:"picture"` // data: address of a PNG
}
