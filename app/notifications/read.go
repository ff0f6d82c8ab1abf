package notifications

import (
	"context"
	"regexp"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// A user's read marks are a set of notification keys. A time of last reading would not do: an event from an offline
// branch arrives late, and would count as read. Sets also merge without a conflict.
const (
	stateEntity  = "notification_state"
	maxReadMarks = 1000
)

var keyPattern = regexp.MustCompile(`^\d{8}-[0-9a-f]{16}$`)

func stateID(actor string) crm.RecordID {
	return crm.RecordID{}.Derive(stateEntity + " " + crm.FoldCase(actor))
}

// readKeys returns the keys of the notifications that the caller has read, oldest first.
func readKeys(rd *app.Reader) ([]string, error) {
	e := rd.Schema().Entity(stateEntity)
	if e == nil || e.Field(field.Read) == nil {
		return nil, nil
	}
	rec, err := rd.Record(e.ID, stateID(rd.Actor))
	if rec == nil || err != nil {
		return nil, err
	}
	return slices.Sorted(slices.Values(e.Row(rec).Value(field.Read).Set())), nil
}

// MarkRead marks notifications as read on every node. It fails with crm.CodeInvalid if a key is malformed.
func MarkRead(ctx context.Context, c *app.Call, in api.MarkReadRequest) (app.Written, error) {
	if len(in.Keys) == 0 || len(in.Keys) > maxItems {
		return app.Written{}, app.Invalid("keys", "specify 1 to %d keys", maxItems)
	}
	if i := slices.IndexFunc(in.Keys, func(key string) bool { return !keyPattern.MatchString(key) }); i >= 0 {
		return app.Written{}, app.Invalid("keys", "%q is not the key of a notification", app.Truncate(in.Keys[i]))
	}
	return c.WriteOne(ctx, func(rd *app.Reader, ed *app.Edit) error {
		if err := records.EnsureRecord(rd, ed, stateEntity, stateID(c.Actor), api.Fields{field.User: c.Actor}); err != nil {
			return err
		}
		read, err := readKeys(rd)
		if err != nil {
			return err
		}
		e := rd.Schema().Entity(stateEntity)
		f := e.Field(field.Read)
		if f == nil {
			return &crm.Error{Code: crm.CodeForbidden, Item: stateEntity, Message: "your role hides the read marks; contact an administrator"}
		}
		edit := func(kind crm.OpKind, keys []string) {
			ed.Ops = append(ed.Ops, crm.Op{
				Kind:        kind,
				Entity:      e.ID,
				Record:      stateID(c.Actor),
				BaseVersion: baseVersion(rd, e),
				Cells:       []crm.Input{{Field: f.ID, Value: crm.ChoicesValue(keys...)}},
			})
		}
		expired, _ := slices.BinarySearch(read, c.App.Now().Add(-window).AddDate(0, 0, -2).UTC().Format(keyDateLayout))
		if n := max(expired, len(read)-maxReadMarks); n > 0 {
			edit(crm.OpSetRemove, read[:n])
		}
		edit(crm.OpSetAdd, in.Keys)
		ed.Intent = "notification.read"
		return nil
	})
}

// baseVersion returns the version of the caller's read marks, or zero if there are none. Removing a set element takes
// effect only if the remover has seen it.
func baseVersion(rd *app.Reader, e *crm.Entity) crm.Version {
	if rec, _ := rd.Record(e.ID, stateID(rd.Actor)); rec != nil { // readKeys has reported any error
		return rd.Version(rec)
	}
	return crm.Version{}
}
