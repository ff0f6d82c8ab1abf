// Package work defines which records are open, which of those are unassigned, and who receives the work of a
// deactivated user. See docs/internals/design/0074-claims-and-reassignment.md.
package work

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// NoActiveOwner is the filter for records whose owner is empty, deactivated or deleted.
const NoActiveOwner = "owner.active != true"

// Of returns the properties of e, or nil if its records are not work. e may be nil.
func Of(e *crm.Entity) *Properties {
	if e == nil {
		return nil
	}
	return byEntity[e.Name]
}

// Open returns the filter for the open records of e. It is "" if they never close.
func Open(e *crm.Entity) string {
	p := Of(e)
	switch {
	case p == nil:
		return ""
	case p.ClosedStatuses == nil:
		return p.Open
	}
	f := e.Field(field.Status)
	if f == nil || f.AllowOther || len(f.Options) == 0 {
		return "!(" + statusIn(p.ClosedStatuses) + ")"
	}
	var open []string // an index cannot serve a negation
	for _, o := range f.Options {
		if !slices.Contains(p.ClosedStatuses, o.Value) {
			open = append(open, o.Value)
		}
	}
	return statusIn(open)
}

func statusIn(statuses []string) string {
	literals := make([]string, len(statuses))
	for i, s := range statuses {
		literals[i] = query.Literal(crm.TextValue(s))
	}
	return "status in [" + strings.Join(literals, ", ") + "]"
}

// Unassigned returns the filter for the records of e for which [IsUnassigned] is true. They must be work.
func Unassigned(e *crm.Entity) string {
	filter := NoActiveOwner
	if p := Of(e); p == nil || !p.Pooled {
		filter = "owner != null && " + filter
	}
	if open := Open(e); open != "" {
		filter = open + " && " + filter
	}
	return filter
}

// IsUnassigned reports whether r is open, and its owner is deactivated or deleted. For a pooled entity, the owner may
// also be empty. v must not hide users or fields.
func IsUnassigned(v crm.View, r *crm.Record) (bool, error) {
	e := v.Schema().EntityByID(r.Entity)
	p := Of(e)
	if p == nil || r.Deleted {
		return false, nil
	}
	if id := e.Row(r).Link(field.Owner); !id.IsZero() {
		if owner, err := v.Record(v.Schema().Entity("user").ID, id); err != nil || IsActive(v.Schema(), owner) {
			return false, err
		}
	} else if !p.Pooled {
		return false, nil
	}
	open, err := query.ParseWith(v.Schema(), e, Open(e), query.Options{AnyChoice: true})
	return err == nil && open.Match(func(p *query.Path) crm.Value { return p.Value(r) }), err
}

// IsActive reports whether a user, who may be nil, is neither deleted nor deactivated.
func IsActive(s *crm.Schema, user *crm.Record) bool {
	return user != nil && !user.Deleted && !s.Row(user).Value(field.Active).Equal(crm.BoolValue(false))
}

// maxSuccessors limits a chain of successors, because concurrent edits can make it a cycle.
const maxSuccessors = 16

// Recipient returns the user who receives new work that is meant for the user with that ID: the same user if active,
// and otherwise the first active one in the chain of successors. It returns nil if there is none.
func Recipient(v crm.View, id crm.RecordID) (*crm.Record, error) {
	for i := 0; i <= maxSuccessors && !id.IsZero(); i++ {
		user, err := v.Record(v.Schema().Entity("user").ID, id)
		if user == nil || err != nil || IsActive(v.Schema(), user) {
			return user, err
		}
		id = v.Schema().Row(user).Link(field.Successor)
	}
	return nil, nil
}

// Predecessors returns the deactivated users whose [Recipient] is the given user, who must be active. Without an error,
// the result is not nil.
func Predecessors(v crm.View, id crm.RecordID) ([]crm.RecordID, error) {
	users := v.Schema().Entity("user")
	successor, found := users.Field(field.Successor), []crm.RecordID{id}
	for i := 0; successor != nil && i < len(found); i++ { // each user has one successor, so only id can be found twice
		for user, err := range v.Having(users, successor, crm.LinkValue(found[i])) {
			if err != nil {
				return nil, err
			}
			if !IsActive(v.Schema(), user) && user.ID != id {
				found = append(found, user.ID)
			}
		}
	}
	return found[1:], nil
}

// RecipientAddress is [Recipient] for email addresses, and returns "" if there is none. An address that no user has is
// returned unchanged.
func RecipientAddress(v crm.View, address string) (string, error) {
	users := v.Schema().Entity("user")
	id, isUser, err := v.Lookup(users, users.Field(field.Email), crm.EmailValue(address))
	if !isUser || err != nil {
		return address, err
	}
	user, err := Recipient(v, id)
	return users.Row(user).Text(field.Email), err
}
