// Package recovery recovers a stopped master. It restores a backup ([Restore]), promotes a surviving
// master ([Promote]), and tests a backup in a scratch cluster ([UnpackedBackup.Drill]).
// [CheckNoLiveMasters], [CheckNoNewerData] and [CheckKeys] verify that a recovery would not lose data.
package recovery
