// Package email sends and receives email. Each message is an activity.
//
// A [Composer] puts an email on a timeline at any node. The master that has the job queue sends it with package outgoing,
// and reads the mailboxes with a [Receiver]. See docs/internals/design/0043-email.md.
package email
