package records

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/invariant"
)

// addCollision fills in the item's related records that the caller can read, and the remedies that the
// caller has permission to apply.
func addCollision(item *api.ReviewItem, rd *app.Reader, rec *crm.Record) error {
	item.Invariant = rec.Value(crm.ReviewInvariant).Str()
	for _, ref := range rec.Value(crm.ReviewRelated).Set() {
		entity, id, _ := strings.Cut(ref, ":")
		related, ok, err := relatedRecord(rd, entity, id)
		if err != nil {
			return err
		}
		if ok {
			item.Related = append(item.Related, related)
		}
	}
	var remedies []crm.Remedy
	if item.Status != "open" || json.Unmarshal([]byte(rec.Value(crm.ReviewRemedies).Str()), &remedies) != nil {
		return nil
	}
	for _, remedy := range remedies {
		target, ok, err := relatedRecord(rd, remedy.Entity, remedy.Record)
		if err != nil {
			return err
		}
		for i := range remedy.Ops {
			remedy.Ops[i].ETag = "" // a remedy uses the record versions that are current when it is applied
		}
		ops, err := crm.ParseOps(rd.Schema(), remedy.Ops)
		if !ok || err != nil {
			continue
		}
		stored := len(ops)
		if ops, err = invariant.CompleteRemedy(rd.Reader, remedy.Action, ops); err != nil {
			return err
		}
		if len(ops) == 0 || rd.PrecheckOps(ops) != nil {
			continue
		}
		for _, added := range crm.FormatOps(rd.Schema(), ops[stored:]) {
			added.ETag = ""
			remedy.Ops = append(remedy.Ops, added)
		}
		item.Remedies = append(item.Remedies, api.Remedy{Action: remedy.Action, RelatedRecord: target, Ops: remedy.Ops})
	}
	return nil
}

// relatedRecord describes a record or its tombstone. ok is false if the caller cannot read it.
func relatedRecord(rd *app.Reader, entity, id string) (out api.RelatedRecord, ok bool, err error) {
	e := rd.Schema().Entity(entity)
	recordID, parseErr := crm.ParseRecordID(id)
	if e == nil || parseErr != nil {
		return out, false, nil
	}
	rec, err := rd.Record(e.ID, recordID)
	if rec == nil || err != nil {
		return out, false, err
	}
	row := e.Row(rec)
	out = api.RelatedRecord{Entity: entity, Record: id, Title: row.Title(), Deleted: rec.Deleted}
	if strings.HasSuffix(entity, "_line") && row.Has(field.Product) && !row.Has(field.Description) {
		product, err := rd.Title(catalog.Product, row.Link(field.Product))
		if err != nil {
			return out, false, err
		}
		out.Title = strings.TrimSpace(out.Title + " " + product)
	}
	return out, true, nil
}

// planRemedy returns the edits that apply a remedy and close the item.
func planRemedy(rd *app.Reader, d *dispute, req api.ResolveRequest) ([]crm.Request, error) {
	item, err := reviewOf(rd, d.entries[0])
	switch {
	case err != nil:
		return nil, err
	case item.Status != "open":
		return nil, closedError(item)
	case len(item.Actions) == 0:
		return nil, rd.PrecheckOps([]crm.Op{closingOp(rd, d.entries[0], "dismiss")}) // the error explains why there are no actions
	case !slices.Contains(item.Actions, req.Action):
		return nil, app.Invalid("action", "%q is not one of: %s", app.Truncate(req.Action), strings.Join(item.Actions, ", "))
	}
	remedy, err := chooseRemedy(item, req)
	if err != nil {
		return nil, err
	}
	var ed app.Edit
	if err := reapplyRejectedOps(rd, api.ReviewItem{Ops: remedy.Ops}, &ed); err != nil {
		return nil, err
	}
	return d.closingEdits(rd, req.Action, "", ed.Ops)
}

// chooseRemedy returns the item's remedy that the request names. The request may omit the record if only
// one remedy has the action.
func chooseRemedy(item api.ReviewItem, req api.ResolveRequest) (api.Remedy, error) {
	var candidates []string
	offered := slices.DeleteFunc(slices.Clone(item.Remedies), func(r api.Remedy) bool { return r.Action != req.Action })
	for _, r := range offered {
		if strings.EqualFold(r.Record, req.Record) || req.Record == "" && len(offered) == 1 {
			return r, nil
		}
		candidates = append(candidates, strings.TrimSpace(r.Entity+" "+r.Title)+" ("+r.Record+")")
	}
	return api.Remedy{}, app.Invalid("record", "specify the ID of the record to %s, one of: %s", req.Action, strings.Join(candidates, ", "))
}
