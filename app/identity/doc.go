// Package identity authenticates users and portal customers. An [Authenticator] verifies a password (with
// a TOTP code if the user has enrolled an authenticator app), a passkey, or an OpenID Connect sign-in. It
// creates the user's session on this node and manages their credentials.
//
// Credentials are records that the masters replicate only to the sites where their user may sign in; see
// [crm.MaySignIn]. So users can sign in at an offline branch, and a password changed at their own site
// replicates like any other edit. Only this package reads credentials: a Reader that is scoped to a user
// never shows them.
//
// Flows in progress, such as passkey challenges, and the counts of failed attempts are kept in memory on
// each node.
//
// An Authenticator is safe for concurrent use and starts no goroutines.
package identity
