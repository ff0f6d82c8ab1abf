package api

// A UserToken is a bearer token that authenticates one user or portal customer, only at the node that
// issued it. Token is a secret.
type UserToken struct {
	Token string `json:"token"`
	Actor string `json:"actor"` // a user's email address, or the actor name recorded on a customer's edits
}
