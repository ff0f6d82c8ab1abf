package decide

import (
	"github.com/tradepost-crm/tradepost/crm"
)

// A Business supplies derived fields and business rules. Like [Decide], it must be pure: its results
// depend only on the Draft. Its methods must be safe for concurrent use. They return errors only from the
// View or from [Draft.Refuse].
type Business interface {
	// Prepare returns ops with the values that are fixed when a node accepts an edit, such as prices. That node calls
	// it once, before it encodes the mutation. today is the author's date. Prepare must not modify ops, and may
	// refuse the edit with a [crm.Error].
	Prepare(v crm.View, intent string, ops []crm.Op, today crm.Value) ([]crm.Op, error)
	// Derive computes derived values after all ops are applied.
	Derive(*Draft) error
	// DeriveFromOptOuts computes only the values that depend on opt-outs, after a restore has repeated some. It refuses
	// nothing that Derive has accepted.
	DeriveFromOptOuts(*Draft) error
	// Derives reports whether Derive would set this field of the record in its current state, overriding user
	// input.
	Derives(*Draft, *crm.Record, *crm.Field) (bool, error)
	// AllowsTransition reports whether the record's field may change to the value even though the field's
	// transitions forbid it.
	AllowsTransition(*Draft, *crm.Record, *crm.Field, crm.Value) bool
	// Validate returns the error for the first rule that the records violate after all ops and Derive. The
	// error comes from [Draft.Violation] or [Draft.Refuse].
	Validate(*Draft) error
	// MayDisclose reports whether an error shown to the edit's author may identify the given record, which
	// blocks the edit.
	MayDisclose(*Draft, *crm.Record) (bool, error)
	// ReachesBeyondSite reports whether a role gives a user access to data outside the user's own site.
	ReachesBeyondSite(s *crm.Schema, role string) bool
	// IsRestricted reports whether the edit's author lacks full access.
	IsRestricted(*Draft) (bool, error)
	// RevocationKey returns the key with which the masters sign revocations, or nil at a replica.
	RevocationKey() []byte
	// InboundSite reports whether the edit's actor is a channel through which the masters receive work for any site.
	// site is the name of the channel's own site, or "".
	InboundSite(*Draft) (site string, inbound bool, err error)
	// IsAutomation reports whether the actor's values lose to the concurrent edits of users, regardless of their times.
	IsAutomation(actor string) bool
	// IsClaimable reports whether an edit that makes its author the owner of such a record is a claim.
	IsClaimable(*crm.Entity) bool
	// Close removes a record from the lists of open work when it is erased.
	Close(*Draft, *crm.Record)
	// FixesOwner reports whether the owner that the op names wins over a concurrent assignment of the record.
	FixesOwner(*crm.Entity, *crm.Record, *crm.Op) bool
	// Builtins returns the properties of the catalog's entities and fields.
	Builtins() crm.Builtins

	// TimestampDependencies returns the entities whose creation or update times Derive or Validate may read. The
	// masters correct these times, so a replica must then decide later edits again.
	TimestampDependencies(*crm.Schema) []crm.EntityID
}

// A MatchingBusiness is a Business that also finds duplicates. The masters need one.
type MatchingBusiness interface {
	Business
	Matcher
}
