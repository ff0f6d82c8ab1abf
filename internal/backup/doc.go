// Package backup keeps snapshots of the masters' data away from the masters: compressed, encrypted
// with age, in a directory or an S3-compatible bucket, on a schedule, and thinned out as they age.
//
// A [Target] is the only state. What is due, what has expired and what the metrics say all follow
// from what it holds, so masters that share one need not agree on anything, and a restore needs no
// master. Masters have public keys only: they write backups and cannot open them.
//
// The package does not look into a snapshot; package server makes and restores them. The layout of a
// target is in docs/format.md.
package backup

import "github.com/tradepost-crm/tradepost/crm"

const (
	// CodeTarget means that the directory or bucket cannot be reached, read or written.
	CodeTarget crm.Code = "backup_target"
	// CodeIdentity means that none of the given private keys opens the backup.
	CodeIdentity crm.Code = "backup_identity"
)
