package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

const defaultEventLimit = 100

// EventsInput is the input of [Feed.Events].
type EventsInput struct {
	After  string       `query:"after" doc:"The next field of the previous response, the ID of an event, or now. By default, the feed starts at the oldest event."`
	Entity string       `query:"entity" doc:"Only events of these entities, such as account,contact"`
	Limit  int          `query:"limit" minimum:"1" maximum:"1000" doc:"Maximum number of events; 100 by default"`
	Wait   api.Duration `query:"wait" doc:"How long to wait if there is no event, such as 20s"`
}

// A Feed serves the change feed from a master's event log.
type Feed struct {
	Stopping <-chan struct{} // closed when the node stops, which ends the waiting calls
}

// Events returns the next page of the events that the caller may see. If there is none, it waits for one up to
// in.Wait. The error has [api.CodeCursorExpired] if events after the cursor were dropped or lost in a restore.
func (f Feed) Events(ctx context.Context, c *app.Call, in EventsInput) (api.EventPage, error) {
	if in.Wait < 0 || time.Duration(in.Wait) > api.MaxWait {
		return api.EventPage{}, app.Invalid("wait", "%q is not a duration between 0s and %s", in.Wait, api.MaxWait)
	}
	waiting, cancel := context.WithTimeout(ctx, time.Duration(in.Wait))
	defer cancel()
	for {
		subscribed, unsubscribe := context.WithCancel(waiting)
		changes := c.App.Subscribe(subscribed) // before the read, so that no change is missed
		page, err := app.Query(ctx, c, func(rd *app.Reader) (api.EventPage, error) { return readEvents(rd, in) })
		done := err != nil || len(page.Items) > 0 || page.HasMore || waiting.Err() != nil
		if !done {
			select {
			case <-changes: // also closed at the timeout
			case <-f.Stopping:
				done = true
			}
		}
		if unsubscribe(); done {
			return page, err
		}
		if err := c.CheckAccess(); err != nil {
			return api.EventPage{}, err
		}
		in.After = page.Next
	}
}

func readEvents(rd *app.Reader, in EventsInput) (out api.EventPage, err error) {
	entities, err := eventEntities(rd.Schema(), in.Entity)
	if err != nil {
		return out, err
	}
	lineage, err := rd.Lineage()
	if err != nil {
		return out, err
	}
	after, err := parseEventCursor(rd.Events(), lineage.Timeline, in.After)
	if err != nil {
		return out, err
	}
	page, err := rd.Events().Read(after, entities, cmp.Or(in.Limit, defaultEventLimit))
	if errors.Is(err, store.ErrEventsTrimmed) {
		err = cursorExpired("the events after this cursor are no longer kept")
	}
	if err != nil {
		return out, err
	}
	rd.RecordsScanned += page.Examined
	out = api.EventPage{Items: []api.Event{}, Next: eventCursor(lineage.Timeline, page.Next), HasMore: page.More}
	for _, ev := range page.Events {
		item := ToAPIEvent(rd.Schema(), lineage.Timeline, ev)
		rd.Disclose(item.Entity, ev.Record.ID)
		out.Items = append(out.Items, item)
	}
	return out, nil
}

// ToAPIEvent converts an event to its API form. schema must be that of the Reader that returned the event.
func ToAPIEvent(schema *crm.Schema, timeline uint64, ev store.Event) api.Event {
	e := schema.EntityByID(ev.Record.Entity)
	out := api.Event{
		ID:     eventCursor(timeline, ev.EventPosition),
		Type:   ev.Kind.String(),
		Entity: e.Name,
		Record: ev.Record.ID.String(),
		Rev:    ev.Rev,
		At:     ev.At.Time(),
	}
	if e.FieldByID(crm.FieldUpdatedBy) != nil {
		out.Actor = ev.Actor
	}
	for _, f := range ev.Fields {
		out.Fields = append(out.Fields, e.FieldByID(f).Name)
	}
	return out
}

// eventEntities parses a list of entity names. It returns nil for "".
func eventEntities(schema *crm.Schema, names string) ([]*crm.Entity, error) {
	if names == "" {
		return nil, nil
	}
	entities, err := parseEntities(schema, names)
	for _, e := range entities {
		if e.System {
			return nil, app.Invalid("entity", "%s is a system entity and has no events; list its records instead", e.Name)
		}
	}
	return entities, err
}

const eventCursorFormat = "%x-%x-%x"

func eventCursor(timeline uint64, p store.EventPosition) string {
	return fmt.Sprintf(eventCursorFormat, timeline, uint64(p.Rev), p.Index)
}

func parseEventCursor(log store.EventLog, timeline uint64, text string) (p store.EventPosition, err error) {
	switch text {
	case "":
		return log.Start()
	case api.CursorNow:
		return log.End()
	}
	var cursorTimeline uint64
	if _, err := fmt.Sscanf(text, eventCursorFormat, &cursorTimeline, &p.Rev, &p.Index); err != nil || eventCursor(cursorTimeline, p) != text {
		return p, app.Invalid("after", "%q is not a cursor; use the next field of a response, the ID of an event, or now", app.Truncate(text))
	}
	if cursorTimeline != timeline {
		return p, cursorExpired("the cursor is from another cluster, or from before a restore")
	}
	return p, nil
}

func cursorExpired(reason string) error {
	return &crm.Error{Code: api.CodeCursorExpired, Item: "after", Message: reason + "; get a new cursor with after=now, and then read the records again"}
}
