package store

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
)

// FullSchema returns the schema regardless of the actor's permissions. Only this one has the attached records. Do not
// show it to the actor.
func (r *Reader) FullSchema() *crm.Schema { return r.base.Schema() }

// ActorName returns the actor to whom the Reader is restricted, or "".
func (r *Reader) ActorName() string { return r.actor }

// UnrestrictedRecords returns the committed records of an entity regardless of the actor's permissions. It fails unless
// the entity has the property CallerAuthorizes.
func (r *Reader) UnrestrictedRecords(e crm.EntityID) ([]*crm.Record, error) {
	if !e.Properties().CallerAuthorizes {
		return nil, fmt.Errorf("read entity %d: its records need a permission check", e)
	}
	return collect(r.base.Scan(e))
}
