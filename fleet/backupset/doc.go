// Package backupset describes the backups in a target: their manifests, the retention policy and
// the state of the schedule. It does no I/O.
package backupset
