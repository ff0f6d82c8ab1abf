package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/client/errcode"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/platform"
	"github.com/tradepost-crm/tradepost/server/recovery"
)

// CodeCommandPending means that a node did not acknowledge a drain or restart command in time.
const CodeCommandPending crm.Code = "command_pending"

// The exit codes, which package errcode documents.
const (
	ExitOK          = 0
	ExitFailed      = errcode.ExitFailed
	ExitNeedsReview = errcode.ExitNeedsReview
	ExitUsage       = errcode.ExitUsage
	ExitUnavailable = errcode.ExitUnavailable
	ExitDeadline    = errcode.ExitDeadline
	ExitDenied      = errcode.ExitDenied
)

// Error codes that only the CLI produces.
const (
	codeUsage           crm.Code = "usage"            // invalid command line
	CodeNeedsReview     crm.Code = "needs_review"     // with --detailed-exitcode: something needs review
	CodePreflightFailed crm.Code = "preflight_failed" // this machine failed the preflight checks
)

// HintsByCode holds the hint that is printed after an error, by error code.
var HintsByCode = map[crm.Code]string{
	crm.CodeNoLeader:   "a majority of the masters must be running and able to reach each other; run `tradepost node list` to list them",
	api.CodeNotServing: "run `tradepost node list` to list available nodes; user and admin tokens are valid only on the node that issued them",
	crm.CodeDeleted:    "run `tradepost record restore` to restore it",
	crm.CodeStale:      "the node is lagging or offline; run `tradepost status` for details",
	crm.CodeTimeout: "raise --timeout to wait longer; a saved edit stays pending until the node reaches the masters; " +
		"run `tradepost status` for details",
	crm.CodeUnauthorized:     "pass a token file with --token-file or TRADEPOST_TOKEN_FILE; a node's initial token is admin.token in its data directory",
	crm.CodeInternal:         "see the node's log for details",
	recovery.CodeNewerData:   "pass --" + DiscardNewerFlag + " to " + DiscardNewerHelp,
	recovery.CodeMastersLive: "pass --" + IgnoreMastersFlag + " to " + IgnoreMastersHelp,
}

// unreachableHint is the hint for a node that does not respond.
const unreachableHint = "select a node with --addr, TRADEPOST_ADDR or `tradepost context use`, or start one with `tradepost serve`"

// unreachableHostHint is the hint for a host that does not respond to a `tradepost org` command.
const unreachableHostHint = "check that `tradepost org serve` is running at this address"

// unknownOutcomeHint is added to it if the host may have received the command.
const unknownOutcomeHint = "; the command may have taken effect, so check `tradepost org list` before you repeat it"

// ExitCode returns the exit code of a command that ended with err.
func ExitCode(err error) int {
	if err == nil {
		return ExitOK
	}
	return cmp.Or(errcode.Lookup(codeOf(err)).Exit, ExitFailed)
}

// codeOf returns the error code for any error.
func codeOf(err error) crm.Code { return toCRMError(err).Code }

// InterruptedMessage is the error message of a command that was stopped by a signal. It suppresses the
// hint about --timeout.
const InterruptedMessage = "interrupted"

// toCRMError returns the [crm.Error] in err's chain, or converts err to one. A timeout or cancellation
// anywhere in the chain takes precedence.
func toCRMError(err error) *crm.Error {
	switch {
	case errors.Is(err, context.DeadlineExceeded) || isTimeout(err):
		return &crm.Error{Code: crm.CodeTimeout, Message: "timed out waiting for a response"}
	case errors.Is(err, context.Canceled):
		return &crm.Error{Code: crm.CodeTimeout, Message: InterruptedMessage}
	}
	if e, ok := errors.AsType[*crm.Error](err); ok {
		return e
	}
	if e, ok := errors.AsType[*auth.Error](err); ok {
		return &crm.Error{Code: crm.Code(e.Code), Message: e.Msg}
	}
	return classifySystemError(err)
}

// classifySystemError converts an operating system or network error to a [crm.Error] with a matching code.
// Any other error becomes an internal error.
func classifySystemError(err error) *crm.Error {
	if platform.IsDiskFull(err) {
		return &crm.Error{Code: crm.CodeDiskFull, Message: err.Error()}
	}
	if e, ok := errors.AsType[*fs.PathError](err); ok { // check first: an errno also implements net.Error
		return &crm.Error{Code: crm.CodeInvalid, Item: e.Path, Message: e.Op + ": " + e.Err.Error()}
	}
	if _, ok := errors.AsType[net.Error](err); ok {
		return &crm.Error{Code: crm.CodeUnavailable, Message: err.Error()}
	}
	return &crm.Error{Code: crm.CodeInternal, Message: err.Error()}
}

func isTimeout(err error) bool {
	e, ok := errors.AsType[net.Error](err)
	return ok && e.Timeout() && !errors.Is(err, syscall.EAGAIN) // EAGAIN, which a held file lock returns, also reports Timeout() as true
}

// UsageError returns an error for an invalid command line, which exits with [ExitUsage]. item names the
// flag or argument.
func UsageError(item, format string, args ...any) error {
	return &crm.Error{Code: codeUsage, Item: item, Message: fmt.Sprintf(format, args...)}
}

// LocalError returns an error for an operation that failed in the CLI itself, not on a node.
func LocalError(op, item string, err error) error {
	return &crm.Error{Code: crm.CodeInvalid, Op: op, Item: item, Message: ErrorCause(err)}
}

// ErrorCause returns the part of an error message after the last ": ". For a file error, this omits the
// operation and path.
func ErrorCause(err error) string {
	s := err.Error()
	if i := strings.LastIndex(s, ": "); i >= 0 {
		s = s[i+2:]
	}
	return s
}

// PrintError writes err to standard error on one line, followed by a hint if there is one.
func (c *Env) PrintError(cmd *cobra.Command, err error) {
	e := toCRMError(err)
	if e.Code == CodeNeedsReview {
		return // the command's output already shows what needs review
	}
	parts := []string{"tradepost"}
	op := e.Op
	if op == "" && cmd != nil && cmd.HasParent() {
		op = strings.TrimPrefix(cmd.CommandPath(), "tradepost ")
	}
	message := e.Message
	if e.Err != nil {
		message += ": " + e.Err.Error()
	}
	for _, part := range []string{op, e.Item, message} {
		if part != "" {
			parts = append(parts, part)
		}
	}
	c.Note("%s [%s]", strings.Join(parts, ": "), e.Code)
	hint := HintsByCode[e.Code]
	if e.Code == crm.CodeUnavailable && c.SelectedURL != "" && e.Item == c.SelectedURL {
		if hint = unreachableHint; cmd != nil && strings.HasPrefix(cmd.CommandPath(), "tradepost org ") {
			hint = unreachableHostHint
			if op, ok := errors.AsType[*net.OpError](err); !ok || op.Op != "dial" && op.Op != "proxyconnect" {
				hint += unknownOutcomeHint
			}
		}
	}
	if e.Code == app.CodeStepUp && c.SelectedURL != "" {
		hint = "sign in at " + c.SelectedURL + "/signin"
	}
	if e.Code == codeUsage && cmd != nil {
		hint = "run `" + cmd.CommandPath() + " --help` for usage"
	}
	if hint = cmp.Or(certificateHint(err), hint); hint != "" && e.Message != InterruptedMessage {
		c.Note("  %s", hint)
	}
}

// CodeRows means that some rows of an import or a mass update failed.
const CodeRows crm.Code = "rows_failed"

// IgnoreMastersFlag permits a restore or a recovery while other masters are still running.
const (
	IgnoreMastersFlag = "ignore-running-masters"
	IgnoreMastersHelp = "start a separate cluster even though other masters are running; it will not receive their later changes"
)

// DiscardNewerFlag permits a restore that overwrites newer records.
const (
	DiscardNewerFlag = "discard-newer-records"
	DiscardNewerHelp = "restore the backup even though this master has newer records"
)

// NeedsReviewIf returns an error that exits with code 2 if needed is true, and nil otherwise.
func NeedsReviewIf(needed bool) error {
	if !needed {
		return nil
	}
	return &crm.Error{Code: CodeNeedsReview, Message: "something needs review"}
}

// AddDetailedExitCodeFlag adds --detailed-exitcode to cmd. condition completes the sentence "exit with 2
// if".
func AddDetailedExitCodeFlag(cmd *cobra.Command, value *bool, condition string) {
	cmd.Flags().BoolVar(value, "detailed-exitcode", false, "exit with 2 if "+condition)
}
