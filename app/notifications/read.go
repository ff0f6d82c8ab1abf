package notifications

import (
	"context"
	"regexp"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// A user's read marks are a set of notification keys. A time of last reading would not do: an event from an offline
// branch arrives late, and would count as read. Sets also merge without a conflict.
const maxReadMarks = 1000

var keyPattern = regexp.MustCompile(`^\d{8}-[0-9a-f]{16}$`)

// readKeys returns the keys of the notifications that the user has read, oldest first.
func (s state) readKeys() []string { return slices.Sorted(slices.Values(s.Value(field.Read).Set())) }

// countExpired returns how many of the sorted keys to drop, because they are too old or exceed the limit.
func countExpired(keys []string, limit int, now time.Time) int {
	expired, _ := slices.BinarySearch(keys, now.Add(-window).AddDate(0, 0, -2).UTC().Format(keyDateLayout))
	return max(expired, len(keys)-limit)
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
		s, err := callerState(rd)
		read := s.readKeys()
		if n := countExpired(read, maxReadMarks, c.App.Now()); n > 0 {
			err = s.edit(rd, ed, crm.OpSetRemove, api.Fields{field.Read: read[:n]})
		}
		if err != nil {
			return err
		}
		ed.Intent = "notification.read"
		return s.edit(rd, ed, crm.OpSetAdd, api.Fields{field.Read: in.Keys})
	})
}
