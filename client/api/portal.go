package api

// About is what the portal shows to anybody.
type About struct {
	Company string `json:"company"`
	Colour  string `json:"colour,omitempty"`
	Mail    bool   `json:"mail"` // links are sent to who asks for one
}

// A CustomerText is the customer who is signed in.
type CustomerText struct {
	ID   string `json:"id"` // of the contact
	Name string `json:"name"`
}

// A PortalSignInRequest has the secret of a link, or an e-mail address and a password.
type PortalSignInRequest struct {
	Link     string `json:"link,omitempty"`
	Email    string `json:"email,omitempty"`
	Password string `json:"password,omitempty" format:"password"`
}

// A LinkRequest asks for a sign-in link by e-mail.
type LinkRequest struct {
	Email    string `json:"email"`
	Language string `json:"language,omitempty"`
}
