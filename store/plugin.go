package store

import "github.com/tradepost-crm/tradepost/crm"

// FullSchema returns the schema regardless of the actor's permissions. Only this one has the plug-ins. Do not show it
// to the actor.
func (r *Reader) FullSchema() *crm.Schema { return r.base.Schema() }

// ActorName returns the actor to whom the Reader is restricted, or "".
func (r *Reader) ActorName() string { return r.actor }
