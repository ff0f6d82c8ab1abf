package mail

import (
	"errors"
	"fmt"
	"net"
	"net/textproto"
	"regexp"
	"strings"

	gomail "github.com/wneessen/go-mail"

	"github.com/tradepost-crm/tradepost/crm"
)

// An Outcome is the result of trying to send an email.
type Outcome int

// The outcomes.
const (
	NotSent     Outcome = iota // the connection failed, or the server does not accept the sender
	RateLimited                // the provider accepts no more email from the sender for now
	AnswerLost                 // the server may have accepted it
	Accepted
	Deferred // temporarily refused for this recipient
	Refused
)

// ConcernsRecipient reports whether the outcome leaves the session usable for other emails.
func (o Outcome) ConcernsRecipient() bool { return o >= Accepted }

// OutcomeOf classifies an error of [Dial] or [Conn.Send].
func OutcomeOf(err error) Outcome {
	switch sendErr, ok := errors.AsType[*gomail.SendError](err); {
	case err == nil:
		return Accepted
	case MayBeDelivered(err):
		return AnswerLost
	case IsRateLimit(err):
		return RateLimited
	case crm.CodeOf(err) == crm.CodeInvalid:
		return Refused
	case !ok || sendErr.ErrorCode() == 0 || sendErr.ErrorCode() == 421 || sendErr.Reason == gomail.ErrSMTPMailFrom:
		return NotSent
	case crm.CodeOf(err) == CodeRefused:
		return Refused
	}
	return Deferred
}

// RateLimitNote starts the message of an error for which [IsRateLimit] is true.
const RateLimitNote = "postponed, because the mail provider's sending limit is reached"

type rateLimitError struct{ error }

func (e rateLimitError) Unwrap() error { return e.error }

// IsRateLimit reports whether the provider refused an email or a session because the sender has sent too much.
func IsRateLimit(err error) bool {
	_, ok := errors.AsType[rateLimitError](err)
	return ok
}

type unreachableError struct{ error }

func (e unreachableError) Unwrap() error { return e.error }

// IsUnreachable reports whether [Dial] got no answer at all. It is false if the server refused or postponed the session.
func IsUnreachable(err error) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" { // also of the request for an OAuth token
		return true
	}
	_, ok := errors.AsType[unreachableError](err)
	return ok
}

// SMTP has no code for a rate limit, and some providers report it as permanent, so the text counts too.
var (
	limitWords = regexp.MustCompile(`(?i)\b[45]\d\d[ -].*(` + strings.Join([]string{
		`\b5\.4\.5\b`, // Gmail
		`\b5\.7\.23[23]\b|\b5\.1\.90\b|SubmissionQuota|thread limit|concurrent connections`, // Microsoft 365
		`throttl|\brate.?limit|slow down|too much mail|credits exceeded`,
		`too many (\w+ )?(messages|e?mails|connections|requests|login attempts)`,
		`\b(send|sending|submission|relay|daily|hourly) (\w+ ){0,2}(rate|limit|quota)`,
		`(messages|mails|recipients) per (second|minute|hour|day)`,
	}, "|") + `)`)
	// temporaryPolicy counts as a rate limit unless the text names another cause.
	temporaryPolicy = regexp.MustCompile(`\b4\d\d[ "-]+4\.7\.\d|\b432[ "-]+4\.3\.2\b`)
	otherPolicy     = regexp.MustCompile(`(?i)gr[ae]y.?list|address rejected|access denied|\bTLS\b|authentication fail|password`)
	// recipientLimit is about one mailbox, which is full or receives too much.
	recipientLimit = regexp.MustCompile(`(?i)\b[45]\.2\.12[12]\b|is receiving mail|message size`)
)

func saysRateLimit(reply string) bool {
	reply = WithoutAddresses(strings.Join(strings.Fields(reply), " "))
	if recipientLimit.MatchString(reply) {
		return false
	}
	return limitWords.MatchString(reply) || temporaryPolicy.MatchString(reply) && !otherPolicy.MatchString(reply)
}

var addressPattern = regexp.MustCompile(`\S+@\S+`)

// WithoutAddresses replaces the email addresses in a server's reply.
func WithoutAddresses(text string) string { return addressPattern.ReplaceAllString(text, "[address]") }

// badDestination matches the status codes for a mailbox or domain that does not exist (RFC 3463, RFC 7505).
var badDestination = regexp.MustCompile(`\b5\.1\.(1|2|3|6|10)[^.\d]`)

// IsUnknownRecipient reports whether the server rejected an email because a recipient's address does not exist.
func IsUnknownRecipient(err error) bool {
	sendErr, ok := errors.AsType[*gomail.SendError](err)
	return ok && sendErr.Reason == gomail.ErrSMTPRcptTo && OutcomeOf(err) == Refused && badDestination.MatchString(sendErr.Error())
}

// IsLoginFailure reports whether an error of [Dial] occurred during authentication. go-mail has no type for it.
func IsLoginFailure(err error) bool {
	for ; err != nil; err = errors.Unwrap(err) {
		if strings.Contains(err.Error(), "SMTP AUTH") {
			return true
		}
	}
	return false
}

// IsLoginRefused is like [IsLoginFailure], but is false for a temporary failure.
func IsLoginRefused(err error) bool {
	reply, ok := errors.AsType[*textproto.Error](err)
	return ok && reply.Code >= 500 && IsLoginFailure(err)
}

// Reason returns the innermost cause of an error on one line, such as "connection refused" or the server's reply.
func Reason(err error) string {
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return fmt.Sprintf("%.300s", oneLine(err))
}
