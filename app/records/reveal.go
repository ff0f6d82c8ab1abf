package records

import (
	"cmp"
	"context"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
)

// maxReason bounds the reason for a reveal, in bytes.
const maxReason = 500

// Reveal returns the plaintext of an encrypted field. The audit entry with the caller's reason is
// durable before the value is decrypted.
func Reveal(ctx context.Context, c *app.Call, in Input[api.RevealRequest]) (out api.Revealed, err error) {
	name, reason, keys := in.Body.Field, strings.TrimSpace(in.Body.Reason), c.App.Env().Keys
	if reason == "" || len(reason) > maxReason {
		return out, app.Invalid("reason", "say in 1 to %d bytes why you have to see it; it is kept with your name", maxReason)
	}
	var e *crm.Entity
	var f *crm.Field
	var rec *crm.Record
	err = c.Read(ctx, func(rd *app.Reader) (err error) {
		if e, rec, err = app.LiveRecord(rd.Reader, in.Entity, in.ID); err != nil {
			return err
		}
		if f = e.Field(name); f == nil {
			return app.UnknownField(e, name)
		}
		if f.Kind != crm.Sealed {
			return app.Invalid("field", "%s is not sealed; it is shown with the record", app.Truncate(name))
		}
		if ok, err := app.May(rd.Reader, access.Reveal, e, rec.ID); !ok {
			return cmp.Or(err, error(&crm.Error{Code: crm.CodeForbidden, Item: e.Name, Message: "your role does not let you see what is sealed in this record; ask who may, or an administrator"}))
		}
		if err := c.RequireRecentLogin(c.App.Now()); err != nil || rec.Value(f.ID).IsNull() {
			return err
		}
		return keys.Edge(rd.Reader, "").Belongs(e.ID, rec.ID, rec.Value(f.ID))
	})
	if err != nil {
		return out, err
	}
	out = api.Revealed{ID: c.Disclose(rec.ID), Field: f.Name}
	if err := c.Revealing(f.Name, reason); err != nil {
		return out, err
	}
	if v := rec.Value(f.ID); !v.IsNull() {
		out.Value, err = keys.Ring().Open(e.ID, f.ID, v)
	}
	return out, err
}

// revealable returns a reader of the records whose encrypted values the user may reveal.
func revealable(rd *app.Reader, e *crm.Entity) (*app.Reader, error) {
	may, err := rd.To(access.Reveal)
	if err == nil && may.Schema().Entity(e.Name) == nil {
		err = &crm.Error{Code: crm.CodeForbidden, Item: e.Name, Message: "your role does not let you look for what is sealed; ask who may, or an administrator"}
	}
	return &app.Reader{Reader: may, Call: rd.Call}, err
}
