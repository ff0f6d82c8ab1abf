package api

// A TOTPEnrollment holds what an authenticator app needs for setup.
type TOTPEnrollment struct {
	Secret string `json:"secret"`  // for manual entry
	QRCode string `json:"qr_code"` // data: URL of a PNG image
}
