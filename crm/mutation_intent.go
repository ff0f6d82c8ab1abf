package crm

import "strings"

// The intents of the edits of an import, or of a mailbox's old email. Package app refuses them from every other caller,
// so the decision can rely on them as it does on the actor.
const (
	IntentImportSuffix = ".import" // follows the name of the entity
	IntentImportUndo   = "import.undo"
)

const (
	intentMigrationSuffix = ".migration" + IntentImportSuffix
	intentVersionedSuffix = ".versioned" + intentMigrationSuffix
)

// MigrationIntent returns the intent of a migration: an import that copies records of the entity from another system.
// Its edits start no workflow and notify no one.
func MigrationIntent(entity string) string { return entity + intentMigrationSuffix }

// VersionedIntent returns the intent for a file that has modification times, but is not a known export. It is a
// migration, except that it starts workflows and places records like any other import.
func VersionedIntent(entity string) string { return entity + intentVersionedSuffix }

// IsVersionedIntent reports whether the intent is a result of [VersionedIntent].
func IsVersionedIntent(intent string) bool { return strings.HasSuffix(intent, intentVersionedSuffix) }

// IsMigrationIntent reports whether the intent is a result of [MigrationIntent] or [VersionedIntent].
func IsMigrationIntent(intent string) bool { return strings.HasSuffix(intent, intentMigrationSuffix) }

// IsImportIntent reports whether the intent is reserved for imports and their undo.
func IsImportIntent(intent string) bool {
	return intent == IntentImportUndo || strings.HasSuffix(intent, IntentImportSuffix)
}

// The intents of the edits that change credentials or sign a user out.
const (
	IntentCredentialPrefix = "credential."
	IntentCredentialReset  = IntentCredentialPrefix + "reset" // voids all earlier credentials
	IntentRecoveryCode     = IntentCredentialPrefix + "recovery"
	IntentRecoveryPrefix   = IntentRecoveryCode + "." // followed by a proof; see RecoveryCodeKey

	// IntentBranchInvitation creates an invitation whose link leads to a branch, which can therefore read its secret.
	IntentBranchInvitation = IntentCredentialPrefix + "invitation.branch"
)

// IntentInboundPrefix starts the intents of the edits for call events and form submissions. If the masters reject one that
// was made at a master, the sender gets the error, and there is no review item.
const IntentInboundPrefix = "inbound."

// The intents of the edits that write a branch's copy of a record after a restore.
const (
	IntentRecover       = "recovery.confirm"
	IntentRecoverImport = IntentRecover + IntentImportSuffix // creates a document that another system issued
)

// IntentApply is the intent of an edit that applies a review item.
const IntentApply = "review.apply"

// ApplyIntent returns the intent with which a held edit is applied, given its own. The rows of an import remain an import.
func ApplyIntent(held string) string {
	for _, suffix := range []string{intentVersionedSuffix, intentMigrationSuffix, IntentImportSuffix} {
		if strings.HasSuffix(held, suffix) {
			return IntentApply + suffix
		}
	}
	return IntentApply
}

// IsApplyIntent reports whether the intent is a result of [ApplyIntent].
func IsApplyIntent(intent string) bool { return strings.HasPrefix(intent, IntentApply) }
