package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/fleet/rollout"
	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/backup"
	"github.com/tradepost-crm/tradepost/internal/egress"
	"github.com/tradepost-crm/tradepost/internal/fscrypt"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/server/recovery"
)

// CodeCommandPending means that a node did not acknowledge a drain or restart command in time.
const CodeUnanswered crm.Code = "order_pending"

// The exit codes. Scripts rely on them: never renumber.
const (
	ExitOK          = 0
	ExitFailed      = 1
	ExitAttention   = 2  // only with --detailed-exitcode: something needs review
	ExitUsage       = 64 // invalid flag, argument or input file
	ExitUnavailable = 69 // the node or a quorum is unreachable; nothing was changed
	ExitDeadline    = 75 // timed out; the operation may still complete
	ExitDenied      = 77
)

// exitCodes maps error codes to exit codes.
var exitCodes = map[crm.Code]int{
	crm.CodeInvalid:           ExitUsage,
	crm.CodeUnknownEntity:     ExitUsage,
	crm.CodeUnknownField:      ExitUsage,
	crm.CodeRequired:          ExitFailed,
	crm.CodeNotFound:          ExitFailed,
	crm.CodeExists:            ExitFailed,
	crm.CodeDuplicateKey:      ExitFailed,
	crm.CodeKeyReused:         ExitFailed,
	crm.CodeKeyInUse:          ExitFailed,
	crm.CodeResembles:         ExitFailed,
	crm.CodeDeleted:           ExitFailed,
	crm.CodeErased:            ExitFailed,
	crm.CodeTransition:        ExitFailed,
	crm.CodeApproval:          ExitFailed,
	crm.CodeRule:              ExitFailed,
	crm.CodeGuard:             ExitFailed,
	crm.CodeDependsOn:         ExitFailed,
	crm.CodeTerritory:         ExitDenied,
	crm.CodeConflict:          ExitFailed,
	crm.CodeReadOnly:          ExitFailed,
	crm.CodeRetired:           ExitFailed,
	crm.CodeTooLarge:          ExitFailed,
	crm.CodeInternal:          ExitFailed,
	crm.CodeUnavailable:       ExitUnavailable,
	crm.CodeTimeout:           ExitDeadline,
	crm.CodeUnauthorized:      ExitDenied,
	crm.CodeForbidden:         ExitDenied,
	app.CodeStepUp:            ExitDenied,
	identity.CodeSecondFactor: ExitDenied,
	identity.CodeSecondProof:  ExitDenied,
	identity.CodeTooMany:      ExitDeadline,
	crm.CodeCorrupt:           ExitFailed,
	crm.CodeFormat:            ExitFailed,
	crm.CodeLocked:            ExitFailed,
	crm.CodeDiskFull:          ExitFailed,
	crm.CodeUnsynced:          ExitFailed,
	crm.CodeNoLeader:          ExitUnavailable,
	crm.CodeFenced:            ExitFailed,
	crm.CodeFrozen:            ExitFailed,
	crm.CodeRemoved:           ExitDenied,
	crm.CodeWithheld:          ExitFailed,
	crm.CodePoison:            ExitFailed,
	crm.CodeStale:             ExitUnavailable,
	crm.CodeLeaseOver:         ExitUnavailable,
	crm.CodeLeaseLocked:       ExitUnavailable,

	audit.CodeUnavailable: ExitFailed,
	importer.CodeFileType: ExitUsage,
	egress.CodeRefused:    ExitFailed,
	mail.CodeRefused:      ExitFailed,
	mail.CodeUnavailable:  ExitUnavailable,
	crm.CodeTampered:      ExitFailed,

	backup.CodeTarget:   ExitUnavailable,
	backup.CodeIdentity: ExitDenied,

	rollout.CodeEdited: ExitFailed,
	rollout.CodeStale:  ExitFailed,
	rollout.CodeUnsafe: ExitFailed,
	rollout.CodeBusy:   ExitFailed,

	fscrypt.CodeShut:        ExitUnavailable,
	fscrypt.CodeUnsupported: ExitFailed,
	fscrypt.CodeKey:         ExitUsage,

	recovery.CodeMastersLive: ExitFailed,
	recovery.CodeNewerHere:   ExitFailed,

	api.CodeNotServing:     ExitUnavailable,
	api.CodeRestarting:     ExitUnavailable,
	api.CodeOutcomeUnknown: ExitDeadline,
	api.CodeUnreadable:     ExitFailed,
	CodeUnanswered:         ExitDeadline,

	app.CodeTooMuch:   ExitDenied,
	api.CodeLoad:      ExitDeadline,
	api.CodeMethod:    ExitFailed,
	api.CodeMediaType: ExitFailed,
	codeUsage:         ExitUsage,
	CodeAttention:     ExitAttention,
	CodeRows:          ExitFailed,
	CodeUnfit:         ExitFailed,
}

// Error codes that only the CLI produces.
const (
	codeUsage     crm.Code = "usage"     // invalid command line
	CodeAttention crm.Code = "attention" // with --detailed-exitcode: something needs review
	CodeUnfit     crm.Code = "unfit"     // this machine failed the preflight checks
)

// Remedies holds the hint that is printed after an error, by error code.
var Remedies = map[crm.Code]string{
	crm.CodeNoLeader:         "a majority of the masters must be running and able to reach each other; run `tradepost operator raft list-peers` to list them",
	api.CodeNotServing:       "run `tradepost node discover` to list available nodes; user and admin tokens are valid only on the node that issued them",
	crm.CodeDeleted:          "run `tradepost record restore` to restore it",
	crm.CodeStale:            "the node is lagging or offline; run `tradepost status` for details",
	crm.CodeTimeout:          "raise --timeout to wait longer; a saved edit stays pending until the node reaches the masters; run `tradepost status` for details",
	crm.CodeUnauthorized:     "pass a token file with --token-file or TRADEPOST_TOKEN_FILE; a node's initial token is admin.token in its data directory",
	crm.CodeInternal:         "see the node's log for details",
	recovery.CodeNewerHere:   "pass --" + GiveUpFlag + " to " + GiveUpHelp,
	recovery.CodeMastersLive: "pass --" + AbandonFlag + " to " + AbandonHelp,
}

// unreachable is the hint for a node that does not respond.
const unreachable = "select a node with --addr, TRADEPOST_ADDR or `tradepost context use`, or start one with `tradepost serve`"

// ExitCode returns the exit code of a command that ended with err.
func ExitCode(err error) int {
	if err == nil {
		return ExitOK
	}
	code := codeOf(err)
	if exit, ok := exitCodes[code]; ok {
		return exit
	}
	if strings.HasPrefix(string(code), "auth/join_string_") {
		return ExitUsage
	}
	return ExitFailed
}

// codeOf returns the error code for any error.
func codeOf(err error) crm.Code { return plain(err).Code }

// Interrupted is the error message of a command that was stopped by a signal. It suppresses the hint about
// --timeout.
const Interrupted = "interrupted"

// userError returns the [crm.Error] in err's chain, or converts err to one.
func plain(err error) *crm.Error {
	switch {
	case errors.Is(err, context.DeadlineExceeded) || timedOut(err):
		return &crm.Error{Code: crm.CodeTimeout, Message: "timed out waiting for a response"}
	case errors.Is(err, context.Canceled):
		return &crm.Error{Code: crm.CodeTimeout, Message: Interrupted}
	}
	if e, ok := errors.AsType[*crm.Error](err); ok {
		return e
	}
	if e, ok := errors.AsType[*auth.Error](err); ok {
		return &crm.Error{Code: crm.Code(e.Code), Message: e.Msg}
	}
	return ofSystem(err)
}

// systemError assigns an error code to an operating system or network error.
func ofSystem(err error) *crm.Error {
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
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

func timedOut(err error) bool {
	e, ok := errors.AsType[net.Error](err)
	return ok && e.Timeout()
}

// Usage returns an error in the command line, which exits with [ExitUsage]. item names the flag or argument.
func Usage(item, format string, args ...any) error {
	return &crm.Error{Code: codeUsage, Item: item, Message: fmt.Sprintf(format, args...)}
}

// Failed returns an error for an operation that failed in the CLI itself, not on a node.
func Failed(op, item string, err error) error {
	return &crm.Error{Code: crm.CodeInvalid, Op: op, Item: item, Message: Reason(err)}
}

// Reason returns the last part of an error message, which for a file error omits the operation and path.
func Reason(err error) string {
	s := err.Error()
	if i := strings.LastIndex(s, ": "); i >= 0 {
		s = s[i+2:]
	}
	return s
}

// PrintError writes err to standard error on one line, followed by a hint if there is one.
func (c *Env) Complain(cmd *cobra.Command, err error) {
	e := plain(err)
	if e.Code == CodeAttention {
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
	remedy := Remedies[e.Code]
	if e.Code == crm.CodeUnavailable && c.Asked != "" && e.Item == c.Asked {
		remedy = unreachable
	}
	if e.Code == app.CodeStepUp && c.Asked != "" {
		remedy = "sign in at " + c.Asked + "/signin"
	}
	if e.Code == codeUsage && cmd != nil {
		remedy = "run `" + cmd.CommandPath() + " --help` for usage"
	}
	if remedy != "" && e.Message != Interrupted {
		c.Note("  %s", remedy)
	}
}

// CodeRows means that some rows of an import or a mass update failed.
const CodeRows crm.Code = "rows_failed"

// IgnoreMastersFlag permits a restore or a recovery while other masters are still running.
const (
	AbandonFlag = "ignore-running-masters"
	AbandonHelp = "start a separate cluster even though other masters are running; it will not receive their later changes"
)

// DiscardNewerFlag permits a restore that overwrites newer records.
const (
	GiveUpFlag = "discard-newer-records"
	GiveUpHelp = "restore the backup even though this master has newer records"
)

// NeedsReview returns an error that exits with code 2 if needed is true, and nil otherwise.
func Attention(needed bool) error {
	if !needed {
		return nil
	}
	return &crm.Error{Code: CodeAttention, Message: "something needs review"}
}

// DetailedFlag adds --detailed-exitcode to cmd. when completes the sentence "exit with 2 if".
func DetailedFlag(cmd *cobra.Command, into *bool, when string) {
	cmd.Flags().BoolVar(into, "detailed-exitcode", false, "exit with 2 if "+when)
}
