package mail

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	gomail "github.com/wneessen/go-mail"
)

// IsServerFailure reports whether an error of [Conn.Send] would be the same for any recipient: the connection failed, the
// server is closing it, or the server does not accept the sender.
func IsServerFailure(err error) bool {
	sendErr, ok := errors.AsType[*gomail.SendError](err)
	return !ok || sendErr.ErrorCode() == 0 || sendErr.ErrorCode() == 421 || sendErr.Reason == gomail.ErrSMTPMailFrom
}

// badDestination matches the status codes for a mailbox or domain that does not exist (RFC 3463, RFC 7505).
var badDestination = regexp.MustCompile(`\b5\.1\.(1|2|3|6|10)[^.\d]`)

// IsUnknownRecipient reports whether the server rejected an email because a recipient's address does not exist.
func IsUnknownRecipient(err error) bool {
	sendErr, ok := errors.AsType[*gomail.SendError](err)
	return ok && sendErr.Reason == gomail.ErrSMTPRcptTo && sendErr.ErrorCode() >= 500 && badDestination.MatchString(sendErr.Error())
}

// IsLoginFailure reports whether an error of [Sender.Dial] occurred during authentication. go-mail has no type for it.
func IsLoginFailure(err error) bool {
	for ; err != nil; err = errors.Unwrap(err) {
		if strings.Contains(err.Error(), "SMTP AUTH") {
			return true
		}
	}
	return false
}

// Reason returns the innermost cause of an error on one line, such as "connection refused" or the server's reply.
func Reason(err error) string {
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return fmt.Sprintf("%.300s", oneLine(err))
}
