package crm

import "strings"

// The intents of an import's edits. Package app refuses them from every other caller, so the decision can
// rely on them as it does on the actor.
const (
	IntentImportSuffix = ".import" // follows the name of the entity
	IntentImportUndo   = "import.undo"
)

const intentMigrationSuffix = ".migration" + IntentImportSuffix

// MigrationIntent returns the intent of a migration: an import that copies records of the entity from another system.
// Its edits start no workflow and notify no one.
func MigrationIntent(entity string) string { return entity + intentMigrationSuffix }

// IsMigrationIntent reports whether the intent is a result of [MigrationIntent].
func IsMigrationIntent(intent string) bool { return strings.HasSuffix(intent, intentMigrationSuffix) }

// IsImportIntent reports whether the intent is reserved for imports and their undo.
func IsImportIntent(intent string) bool {
	return intent == IntentImportUndo || strings.HasSuffix(intent, IntentImportSuffix)
}

// The intents of the edits that change credentials or sign a user out.
const (
	IntentCredentialPrefix = "credential."
	IntentCredentialReset  = IntentCredentialPrefix + "reset" // voids all earlier credentials
)

// IntentInboundPrefix starts the intents of the edits for call events and form submissions. If the masters reject one that
// was made at a master, the sender gets the error, and there is no review item.
const IntentInboundPrefix = "inbound."
