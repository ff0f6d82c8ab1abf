package store

import "github.com/tradepost-crm/tradepost/crm"

// FullSchema returns the schema regardless of the actor's permissions. Only this one has the plug-ins. Do not show it
// to the actor.
func (r *Reader) FullSchema() *crm.Schema { return r.base.Schema() }

// ActorName returns the actor to whom the Reader is restricted, or "".
func (r *Reader) ActorName() string { return r.actor }

// PluginPart returns the content of a part of a plug-in's package, or "" if this node does not have it. It needs no
// permission, because hooks run for every actor.
func (r *Reader) PluginPart(id crm.RecordID) (string, error) {
	part, err := r.base.Record(crm.EntityPluginPart, id)
	if part == nil {
		return "", err
	}
	return part.Value(crm.PluginPartContent).File(), err
}
