package records

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// An ownerKeeper makes the authors of the original edits the owners of the records that a reapplication creates.
// Otherwise the caller would become the owner by default.
type ownerKeeper struct {
	// deferred holds the ownership changes that would take away the caller's permission to edit a record. They
	// are applied after the last review item, because the items may still need to edit those records.
	deferred []crm.Op
}

// keep makes the item's author the owner of the records that ops create, now or in a deferred op. It does
// nothing if the author is not a user, or the caller may not create a record for that user.
func (k *ownerKeeper) keep(rd *app.Reader, rules []*crm.Rule, item *crm.Record, ops []crm.Op) error {
	author, err := userID(rd, item.Value(crm.ReviewActor).Str())
	if err != nil {
		return err
	}
	caller, err := userID(rd, rd.Actor)
	if err != nil {
		return err
	}
	for i := range ops {
		op, e := &ops[i], rd.Schema().EntityByID(ops[i].Entity)
		if setsOwner(e, op) || !op.MergeSurvivorID().IsZero() || op.Kind == crm.OpDelete {
			k.deferred = slices.DeleteFunc(k.deferred, func(d crm.Op) bool { return d.Ref() == op.Ref() })
			continue
		}
		isNew := op.Kind.MayCreate() && op.BaseVersion == crm.Version{}
		if isNew && !author.IsZero() && author != caller && belongsToCreator(rules, e, op) {
			if err := k.assign(rd, op, item.Territory, author, caller); err != nil {
				return err
			}
		}
	}
	return nil
}

// assign makes author the owner of the record that op creates in the territory, if the caller may do that.
func (k *ownerKeeper) assign(rd *app.Reader, op *crm.Op, territory crm.TerritoryID, author, caller crm.RecordID) error {
	owner := rd.Schema().EntityByID(op.Entity).Input(field.Owner, crm.LinkValue(author))
	owned := *op
	owned.Cells = append(slices.Clone(op.Cells), owner)
	app.SortInputs(owned.Cells)
	draft := owned.Draft()
	draft.Territory = territory
	if ok, err := rd.May(access.Create, draft); !ok || err != nil || rd.PrecheckOps([]crm.Op{owned}) != nil {
		return err
	}
	mayEdit, err := rd.May(access.Edit, draft)
	if err != nil {
		return err
	}
	draft.SetCell(crm.Cell{Field: owner.Field, Value: crm.LinkValue(caller)})
	mayEditOwn, err := rd.May(access.Edit, draft)
	if !mayEdit && mayEditOwn && !caller.IsZero() {
		k.deferred = append(k.deferred, crm.Op{Kind: crm.OpPatch, Entity: op.Entity, Record: op.Record, Cells: []crm.Input{owner}})
	} else {
		*op = owned
	}
	return err
}

// takeDeferred returns the deferred ops, based on the current record versions, and clears the list.
func (k *ownerKeeper) takeDeferred(rd *app.Reader) (out []crm.Op, err error) {
	for _, op := range k.deferred {
		rec, err := rd.Record(op.Entity, op.Record)
		if err != nil {
			return nil, err
		}
		if rec != nil { // otherwise the current edit creates it
			op.BaseVersion = rd.Version(rec)
		}
		if rec == nil || !rec.Deleted {
			out = append(out, op)
		}
	}
	k.deferred = nil
	return out, nil
}

// belongsToCreator reports whether the record that op creates would be owned by its creator by default.
func belongsToCreator(rules []*crm.Rule, e *crm.Entity, op *crm.Op) bool {
	return derive.NeedsOwner(e, op.Draft()) && !slices.ContainsFunc(rules, func(r *crm.Rule) bool {
		assigns := r.Kind == crm.RuleDefault || r.Kind == crm.RuleComputed
		return r.Active && assigns && r.Entity == e.Name && (r.Field == field.Owner || r.Field == field.Queue)
	})
}

func setsOwner(e *crm.Entity, op *crm.Op) bool {
	f := e.Field(field.Owner)
	return f != nil && slices.ContainsFunc(op.Cells, func(c crm.Input) bool { return c.Field == f.ID })
}

// userID returns the ID of the actor's user record, or zero if there is none that the caller can read.
func userID(rd *app.Reader, actor string) (crm.RecordID, error) {
	users := rd.Schema().Entity("user")
	if users == nil || users.Field(field.Email) == nil || !users.Field(field.Email).Unique || !strings.Contains(actor, "@") {
		return crm.RecordID{}, nil
	}
	id, _, err := rd.Lookup(users, users.Field(field.Email), crm.EmailValue(actor))
	return id, err
}
