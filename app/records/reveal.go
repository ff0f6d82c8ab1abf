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

// maxReasonBytes limits the length of the reason for a reveal.
const maxReasonBytes = 500

// Reveal returns the plaintext of an encrypted field. The audit entry with the caller's reason is
// durable before the value is decrypted.
func Reveal(ctx context.Context, c *app.Call, in Input[api.RevealRequest]) (out api.RevealResponse, err error) {
	name, reason, keys := in.Body.Field, strings.TrimSpace(in.Body.Reason), c.App.Env().Keys
	if reason == "" || len(reason) > maxReasonBytes {
		return out, app.Invalid("reason",
			"give a reason of 1 to %d bytes for viewing this value; it is recorded in the audit log with your name",
			maxReasonBytes)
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
		if f.Kind != crm.Encrypted {
			return app.Invalid("field", "%s is not encrypted; its value is returned with the record", app.Truncate(name))
		}
		if ok, err := app.May(rd.Reader, access.Reveal, e, rec.ID); !ok {
			const message = "you do not have permission to reveal encrypted fields of this record; contact an administrator"
			return cmp.Or(err, error(&crm.Error{Code: crm.CodeForbidden, Item: e.Name, Message: message}))
		}
		if err := c.RequireRecentLogin(c.App.Now()); err != nil || rec.Value(f.ID).IsNull() {
			return err
		}
		return keys.Encryptor(rd.Reader, "").CheckBelongsTo(e.ID, rec.ID, rec.Value(f.ID))
	})
	if err != nil {
		return out, err
	}
	out = api.RevealResponse{ID: c.Disclose(in.Entity, rec.ID), Field: f.Name}
	if err := c.AuditReveal(e, rec, f.Name, reason); err != nil {
		return out, err
	}
	if v := rec.Value(f.ID); !v.IsNull() {
		out.Value, err = keys.Ring().Decrypt(e.ID, f.ID, v)
	}
	return out, err
}

// revealableReader returns a reader that shows only the records whose encrypted values the user may
// reveal.
func revealableReader(rd *app.Reader, e *crm.Entity) (*app.Reader, error) {
	scoped, err := rd.ForAction(access.Reveal)
	if err == nil && scoped.Schema().Entity(e.Name) == nil {
		err = &crm.Error{Code: crm.CodeForbidden, Item: e.Name, Message: "you do not have permission to filter by encrypted fields; contact an administrator"}
	}
	return &app.Reader{Reader: scoped, Call: rd.Call}, err
}
