package records

import (
	"context"
	"errors"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/store"
)

// ChangesInput is the input of Subscribe.
type ChangesInput struct {
	Entity string `query:"entity" doc:"Only changes of these entities, as account,contact"`
}

// A Subscription delivers the changes of the records that a caller may see.
type Subscription struct {
	// Mark is the position of the node at the start. Every later change arrives on Changes.
	Mark crm.Mark
	// Changes is not filtered: pass each change to Event. It is closed when the context ends, or
	// earlier if the receiver is too slow.
	Changes <-chan crm.Change

	call *app.Call
	only []*crm.Entity // nil: every entity
}

// ErrReload means that the caller's permissions have changed, so it must read its records again.
var ErrReload = errors.New("what you may see has changed")

// Subscribe starts a subscription that lasts until ctx ends.
func Subscribe(ctx context.Context, c *app.Call, in ChangesInput) (*Subscription, error) {
	s := &Subscription{call: c, Changes: c.App.Subscribe(ctx)} // before the mark is read, so that nothing falls between
	err := c.ReadAt(ctx, app.Local, func(rd *app.Reader) (err error) {
		if in.Entity != "" {
			s.only, err = searched(rd.Schema(), in.Entity)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	s.Mark = c.Freshness.Mark
	return s, nil
}

// Event returns what the caller may learn of a change, or nil for nothing. Its error is
// [ErrReload] or that of the read.
func (s *Subscription) Event(ctx context.Context, c crm.Change) (ev *api.ChangeEvent, err error) {
	if s.only != nil && !slices.ContainsFunc(s.only, func(e *crm.Entity) bool { return e.ID == c.Entity }) {
		return nil, nil
	}
	err = s.call.ReadAt(ctx, app.Local, func(rd *app.Reader) (err error) {
		fate := store.Seen
		if access.Asks(rd.Actor) {
			fate, err = rd.Fate(c.Entity, c.Record)
		}
		switch {
		case err != nil || fate == store.Unseen:
			return err
		case fate == store.Other || fate == store.Unknown:
			return ErrReload
		}
		ev = &api.ChangeEvent{ID: c.Record.String(), Deleted: c.Deleted && fate != store.Lost, Left: c.Left || fate == store.Lost}
		if e := rd.Schema().EntityByID(c.Entity); e != nil {
			ev.Entity = e.Name
		}
		if c.Rev != crm.Pending {
			ev.Rev = c.Rev
		}
		return nil
	})
	return ev, err
}
