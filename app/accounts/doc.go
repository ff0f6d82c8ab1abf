// Package accounts holds the use cases that manage access: passwords, invitations, sessions, tokens,
// service accounts, the customer portal and break-glass access.
package accounts
