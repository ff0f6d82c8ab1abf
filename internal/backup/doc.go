// Package backup stores scheduled snapshots of the masters' data in a separate directory or an
// S3-compatible bucket. Backups are compressed, encrypted with age, and pruned by a retention policy.
//
// The [Target] is the only state. The schedule, expiry and metrics are all derived from its contents, so
// masters that share a target need no coordination and a restore needs no master. Masters have only public
// keys: they can write backups but not decrypt them.
//
// Snapshots are opaque to this package; package server creates and restores them. docs/internals/storage-format.md describes
// the layout of a target.
package backup

import "github.com/tradepost-crm/tradepost/crm"

const (
	// CodeTarget means that the directory or bucket cannot be reached, read or written.
	CodeTarget crm.Code = "backup_target"
	// CodeIdentity means that none of the given private keys can decrypt the backup.
	CodeIdentity crm.Code = "backup_identity"
)
