package api

// A UserToken is what one person shows this node with each request; Token is a secret.
type UserToken struct {
	Token string `json:"token"`
	Actor string `json:"actor"` // e-mail address of a user, or what a customer is called in the stamps of his edits
}
