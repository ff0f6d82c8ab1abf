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
