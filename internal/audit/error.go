package audit

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/platform"
)

// CodeUnavailable means that the log cannot accept entries, so the request was not served. If the cause is
// a full disk, the code is crm.CodeDiskFull instead. A corrupt log is reported as crm.CodeCorrupt, and a
// modified one as crm.CodeTampered.
const CodeUnavailable crm.Code = "audit_unavailable"

func unavailableError(err error) error {
	code := CodeUnavailable
	if platform.IsDiskFull(err) {
		code = crm.CodeDiskFull
	}
	const message = "the request could not be audited, so no data was returned or changed; " +
		"free disk space on this node or check its logs"
	return &crm.Error{Code: code, Op: "write audit log", Message: message, Err: err}
}

func corruptError(path, reason string) error {
	return &crm.Error{Code: crm.CodeCorrupt, Op: "read audit log", Item: path,
		Message: reason + "; run `tradepost audit verify` for details"}
}
