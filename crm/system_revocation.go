package crm

// EntityRevocation is the masters' signed statement that some access was taken away. Every node holds these records,
// and returns them to masters that were restored from an older backup. See package revocation.
const EntityRevocation EntityID = 225

// Fields of a revocation.
const (
	RevocationStatement FieldID = 16
	RevocationSubjects  FieldID = 17 // IDs by which it is looked up, as text
)

// IntentReapplyRevocations is the intent of the masters' edit that takes in revocations after a restore.
const IntentReapplyRevocations = "revocation.reapply"

// Codes of the alerts that only administrators see.
const (
	CodeRevokedAgain      Code = "revoked_again"
	CodeUserChangedAtSite Code = "user_changed_at_site"
)

func revocationEntity() *Entity {
	e := privateEntity(EntityRevocation, "revocation", "Revocation", nil,
		newField(RevocationStatement, "body", "Body", Text),
		newField(RevocationSubjects, "records", "Records", Choices).with(indexed))
	e.Home = HomeShared
	return e
}
