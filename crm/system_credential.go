package crm

import "maps"

// Fields of a credential: what proves who a user is. They are set when it is made and never
// changed: who gets a new password gets a new record, and the old one is deleted.
const (
	CredentialUser   FieldID = 16 // id of the user's record, as text
	CredentialKind   FieldID = 17 // password, totp, recovery, passkey, identity or invitation
	CredentialName   FieldID = 18 // what its owner calls it
	CredentialKey    FieldID = 19 // by which it is found among others: a passkey's id, an identity's issuer and subject
	CredentialSecret FieldID = 20 // what a proof is checked with; package auth reads it
	CredentialUntil  FieldID = 21 // when it ends; empty: never
)

func credentialEntity() *Entity {
	fixed := func(f *Field) { f.Immut = true }
	return &Entity{ID: EntityCredential, Name: "credential", Label: "Credential", Plural: "Credentials", Home: HomeShared, System: true, Secret: true,
		Delete: DeleteWins, Title: []string{"kind"}, Fields: []*Field{
			field(CredentialUser, "user", "User", Text).with(required).with(fixed).with(indexed),
			field(CredentialKind, "kind", "Kind", Choice).with(required).with(fixed).with(options("password", "totp", "recovery", "passkey", "identity", "invitation")),
			field(CredentialName, "name", "Name", Text).with(fixed).with(longest(100)),
			field(CredentialKey, "key", "Key", Text).with(fixed).with(indexed).with(longest(2048)),
			field(CredentialSecret, "secret", "Secret", Text).with(fixed).with(longest(8 << 10)),
			field(CredentialUntil, "until", "Valid until", Instant).with(fixed)}}
}

type openKey struct{}

// Open returns the schema without its secret entities: what anybody may know of it.
func (s *Schema) Open() *Schema {
	return s.Compiled(openKey{}, func(s *Schema) any {
		out := &Schema{Version: s.Version, Rules: s.Rules, Rights: s.Rights, byName: maps.Clone(s.byName), byID: maps.Clone(s.byID)}
		for _, e := range s.Entities {
			if e.Secret {
				delete(out.byName, e.Name)
				delete(out.byID, e.ID)
				continue
			}
			out.Entities = append(out.Entities, e)
		}
		return out
	}).(*Schema)
}
