package crm

import (
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"
)

// EntityCredential is a user's sign-in credential.
const EntityCredential EntityID = 12

// Fields of a credential, which authenticates a user. They are immutable: a password change creates a new
// record and deletes the old one.
const (
	CredentialUser   FieldID = 16 // id of the user's record, as text
	CredentialKind   FieldID = 17 // password, totp, recovery, passkey, identity or invitation
	CredentialName   FieldID = 18 // name chosen by its owner
	CredentialKey    FieldID = 19 // lookup key: a passkey's id, or an identity's issuer and subject
	CredentialSecret FieldID = 20 // data to verify a sign-in against; package auth reads it
	CredentialUntil  FieldID = 21 // when it expires; empty: never

	CredentialGeneration FieldID = 22 // the user's [Generation.Credentials]; set by decide.Decide
	CredentialSeen       FieldID = 23 // the user's [Generation.Sessions], as the author saw it
)

// Fields of a credential that concern its storage.
const (
	CredentialEncryptedSecret FieldID = 25 // authenticator app key; encrypted because it cannot be hashed
	CredentialOriginal        FieldID = 26 // id of the original credential, as text; set only in copies made for a user's additional sign-in sites
)

// IsCredentialCopy reports whether r is a copy of a credential. The masters maintain copies, and no op may
// change one, except to use a recovery code.
func IsCredentialCopy(r *Record) bool {
	return r.Entity == EntityCredential && !r.Value(CredentialOriginal).IsNull()
}

// RecoveryCodeKey returns the [CredentialKey] of a recovery code. proof is a hash of the code, which the edit that uses
// the code has in its intent. A node cannot compute the proof from the key, nor the code from the proof.
func RecoveryCodeKey(proof string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(proof))) }

// UsesRecoveryCode reports whether the credential is a recovery code, or a copy of one, whose proof is in the intent.
func UsesRecoveryCode(intent string, credential *Record) bool {
	proof, ok := strings.CutPrefix(intent, IntentRecoveryPrefix)
	return ok && credential.Value(CredentialKind).Str() == "recovery" && credential.Value(CredentialKey).Str() == RecoveryCodeKey(proof)
}

// CredentialCopyID returns the id of a credential's copy in a credential territory.
func CredentialCopyID(original RecordID, t TerritoryID) RecordID {
	return original.Derive("credential copy " + strconv.Itoa(int(t)))
}

func credentialEntity() *Entity {
	setImmutable := func(f *Field) { f.Immutable = true }
	kinds := options("password", "totp", "recovery", "passkey", "identity", "invitation")
	return &Entity{ID: EntityCredential, Name: "credential", Label: "Credential", Plural: "Credentials",
		properties: SystemProperties{AffectsDecisions: true},
		Home:       HomeHeadOffice, Scope: ScopeSite, System: true, Secret: true,
		Delete: DeleteWins, Title: []string{"kind"}, Fields: []*Field{
			newField(CredentialUser, "user", "User", Text).with(required).with(setImmutable).with(indexed),
			newField(CredentialKind, "kind", "Kind", Choice).with(required).with(setImmutable).with(kinds),
			newField(CredentialEncryptedSecret, "encrypted_secret", "Secret", Encrypted).with(setImmutable),
			newField(CredentialOriginal, "original", "Record", Text).with(func(f *Field) { f.ReadOnly = true }),
			newField(CredentialName, "name", "Name", Text).with(setImmutable).with(maxBytes(100)),
			newField(CredentialKey, "key", "Key", Text).with(setImmutable).with(indexed).with(maxBytes(2048)),
			newField(CredentialSecret, "secret", "Secret", Text).with(setImmutable).with(maxBytes(8 << 10)),
			newField(CredentialUntil, "until", "Valid until", Instant).with(setImmutable),
			newField(CredentialGeneration, "generation", "Credential generation", Text).with(func(f *Field) { f.ReadOnly = true }),
			newField(CredentialSeen, "seen", "Session generation", Text).with(setImmutable).with(maxBytes(100))}}
}
