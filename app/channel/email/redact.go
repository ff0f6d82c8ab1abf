package email

import "regexp"

// signInSecret matches the secret of an invitation, password reset or portal link, even if a link scanner has
// percent-encoded the link inside its own.
var signInSecret = regexp.MustCompile(`((?:#|%23)(?:invitation|link)(?:=|%3[Dd]))[0-9A-Za-z]{26,}`)

// redactSignInLinks removes the secrets of sign-in links. Otherwise a user could request a password reset for a
// colleague whose mailbox is connected, and read the link on a timeline.
func redactSignInLinks(text string) string {
	return signInSecret.ReplaceAllString(text, "${1}redacted")
}
