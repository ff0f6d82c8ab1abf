package audit

import (
	"errors"
	"syscall"

	"github.com/tradepost-crm/tradepost/crm"
)

// CodeUnavailable means that the log takes no entry, so nothing is shown or done; if that is
// because the disk is full the code is crm.CodeDiskFull. A damaged log has crm.CodeCorrupt,
// one that is not what it was crm.CodeTampered.
const CodeUnavailable crm.Code = "audit_unavailable"

func unavailable(err error) error {
	code := CodeUnavailable
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		code = crm.CodeDiskFull
	}
	return &crm.Error{Code: code, Op: "keep audit log", Message: "who does what cannot be put on record, so nothing was shown or changed; free space on the disk of this node, or see its log", Err: err}
}

func damaged(path, why string) error {
	return &crm.Error{Code: crm.CodeCorrupt, Op: "read audit log", Item: path,
		Message: why + "; `tradepost audit verify` says more"}
}
