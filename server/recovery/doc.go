// Package recovery brings back a master while it is stopped: it restores a backup ([Restore]),
// promotes a surviving master ([Promote]), and tests a backup in a scratch cluster
// ([Unpacked.Drill]). [Alone] and [NoNewer] check that doing so loses nothing.
package recovery
