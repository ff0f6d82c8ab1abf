package sales

import (
	"context"
	"iter"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// Preview is [records.Preview], with the shortfall of an order that the edit would leave awaiting approval.
func Preview(ctx context.Context, c *app.Call, m api.MutationRequest) (api.MutationPreview, error) {
	out, writes, err := records.Preview(ctx, c, m)
	if err != nil || !slices.ContainsFunc(writes, func(r *crm.Record) bool { return r.Entity == catalog.Order }) {
		return out, err
	}
	err = c.ReadAt(ctx, app.Local, func(rd *app.Reader) error {
		after := viewAfter{rd.Unscoped(), writes}
		i := slices.IndexFunc(writes, func(r *crm.Record) bool {
			return r.Entity == catalog.Order && !r.Deleted && after.Schema().Row(r).Text(field.Approval) == "waiting"
		})
		if i < 0 {
			return nil
		}
		if visible, err := rd.FilterRecord(writes[i]); visible == nil || err != nil {
			return err
		}
		s, err := shortfallIn(rd, after, writes[i])
		if s.Digest = ""; err == nil && maySee(rd, s) { // only a saved order can be approved
			out.Shortfall = &s
		}
		return err
	})
	return out, err
}

// A viewAfter is a view whose Record and Children include the writes of an edit.
type viewAfter struct {
	crm.View
	writes []*crm.Record
}

func (v viewAfter) written(ref crm.RecordRef) *crm.Record {
	if i := slices.IndexFunc(v.writes, func(r *crm.Record) bool { return r.Ref() == ref }); i >= 0 {
		return v.writes[i]
	}
	return nil
}

func (v viewAfter) Record(e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
	if r := v.written(crm.RecordRef{Entity: e, ID: id}); r != nil {
		return r, nil
	}
	return v.View.Record(e, id)
}

func (v viewAfter) Children(c crm.Child, parent crm.RecordID) iter.Seq2[*crm.Record, error] {
	return func(yield func(*crm.Record, error) bool) {
		for r, err := range v.View.Children(c, parent) {
			if (err != nil || v.written(r.Ref()) == nil) && !yield(r, err) {
				return
			}
		}
		for _, r := range v.writes {
			if r.Entity == c.Entity.ID && !r.Deleted && r.Value(c.Field.ID).Link() == parent && !yield(r, nil) {
				return
			}
		}
	}
}
