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

// CodeUnanswered is the code of an order that a node has not carried out in time.
const CodeUnanswered crm.Code = "order_pending"

// The exit codes. Scripts rely on them: never renumber.
const (
	ExitOK          = 0
	ExitFailed      = 1
	ExitAttention   = 2  // only with --detailed-exitcode: there is something to look at
	ExitUsage       = 64 // the command line, a file it names or a value in it is wrong
	ExitUnavailable = 69 // no node or no quorum can be reached; nothing was changed
	ExitDeadline    = 75 // the deadline passed; the work may still be going on
	ExitDenied      = 77
)

// exitCodes is the one table of error codes and exit codes.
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

// The codes that only this program knows.
const (
	codeUsage     crm.Code = "usage"     // the command line is wrong
	CodeAttention crm.Code = "attention" // with --detailed-exitcode: there is something to look at
	CodeUnfit     crm.Code = "unfit"     // a node does not work on this machine
)

// Remedies say what to do where the message of a code cannot know.
var Remedies = map[crm.Code]string{
	crm.CodeNoLeader:         "if no master leads, a majority of them must run and reach each other; `tradepost operator raft list-peers` names them",
	api.CodeNotServing:       "`tradepost node discover` lists the nodes that serve; a token of a person or an admin holds at one node only",
	crm.CodeDeleted:          "`tradepost record restore` brings it back",
	crm.CodeStale:            "the node is behind or cut off; `tradepost status` says how far",
	crm.CodeTimeout:          "give it longer with --timeout; an edit that was taken is decided when the node is in session with the masters; `tradepost status` says what is in its way",
	crm.CodeUnauthorized:     "name a file that holds a token with --token-file or TRADEPOST_TOKEN_FILE; a node's first token is admin.token in its directory",
	crm.CodeInternal:         "the node's log tells more",
	recovery.CodeNewerHere:   "--" + GiveUpFlag + " does it all the same: " + GiveUpHelp,
	recovery.CodeMastersLive: "--" + AbandonFlag + " does it all the same: " + AbandonHelp,
}

// unreachable is the remedy where the node at --addr did not answer.
const unreachable = "name the node with --addr or TRADEPOST_ADDR; `tradepost serve` starts one"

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

// codeOf returns the code of any error a command can end with.
func codeOf(err error) crm.Code { return plain(err).Code }

// Interrupted is the message of a command that a signal has ended. No longer --timeout would have helped it.
const Interrupted = "interrupted"

// plain returns the error for people in err's chain, or what stands for it.
func plain(err error) *crm.Error {
	switch {
	case errors.Is(err, context.DeadlineExceeded) || timedOut(err):
		return &crm.Error{Code: crm.CodeTimeout, Message: "no answer in time"}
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

// ofSystem gives an error of the machine or its network a code.
func ofSystem(err error) *crm.Error {
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return &crm.Error{Code: crm.CodeDiskFull, Message: err.Error()}
	}
	if e, ok := errors.AsType[*fs.PathError](err); ok { // before net.Error, which a plain errno is as well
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

// Failed is an error of this program itself, not of a node.
func Failed(op, item string, err error) error {
	return &crm.Error{Code: crm.CodeInvalid, Op: op, Item: item, Message: Reason(err)}
}

// Reason is what an error of a file says without repeating the file's name.
func Reason(err error) string {
	s := err.Error()
	if i := strings.LastIndex(s, ": "); i >= 0 {
		s = s[i+2:]
	}
	return s
}

// Complain writes the one line of an error, and what to do about it.
func (c *Env) Complain(cmd *cobra.Command, err error) {
	e := plain(err)
	if e.Code == CodeAttention {
		return // the data said it already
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
		remedy = c.Asked + "/signin is where you sign in"
	}
	if e.Code == codeUsage && cmd != nil {
		remedy = "`" + cmd.CommandPath() + " --help` shows how it is used"
	}
	if remedy != "" && e.Message != Interrupted {
		c.Note("  %s", remedy)
	}
}

// CodeRows is the code of an import of which some rows failed.
const CodeRows crm.Code = "rows_failed"

// AbandonFlag has a master begin anew although others live.
const (
	AbandonFlag = "abandon-living-masters"
	AbandonHelp = "begin a second cluster although masters answer; what they decide from now on is lost to it"
)

// GiveUpFlag has a backup put in place of newer records.
const (
	GiveUpFlag = "give-up-newer-records"
	GiveUpHelp = "go back to the backup although this master has newer records"
)

// Attention ends a command with exit code 2.
func Attention(needed bool) error {
	if !needed {
		return nil
	}
	return &crm.Error{Code: CodeAttention, Message: "there is something to look at"}
}

// DetailedFlag adds --detailed-exitcode to cmd. when completes the sentence "exit with 2 if".
func DetailedFlag(cmd *cobra.Command, into *bool, when string) {
	cmd.Flags().BoolVar(into, "detailed-exitcode", false, "exit with 2 if "+when)
}
