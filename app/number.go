package app

import (
	"fmt"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// IntentReapply is the intent of an edit that repeats a rejected or parked one from the review queue.
const IntentReapply = "attention.apply"

// checkNumbers refuses a new document whose number belongs to the series of another node. That
// replica may be offline and issue the same number, and the masters would then reject its document.
// An edit that is reapplied keeps the number that its replica issued.
//
// The check is not part of the decision, which cannot tell an entered number from an issued one.
func (a *App) checkNumbers(all *store.Reader, req crm.Request) error {
	if req.Intent == IntentReapply {
		return nil
	}
	for _, op := range req.Ops {
		e := all.Schema().EntityByID(op.Entity)
		if e == nil || !op.Kind.MayCreate() {
			continue
		}
		for _, c := range op.Cells {
			if f := e.FieldByID(c.Field); f != nil && f.Series != "" {
				if err := a.checkNumber(all, e, f, c.Value); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func (a *App) checkNumber(all *store.Reader, e *crm.Entity, f *crm.Field, number crm.Value) error {
	site, ok := crm.SiteOfNumber(f.Series, number.Str())
	if !ok || !a.cfg.Master && strings.EqualFold(site, a.cfg.Site) {
		return nil
	}
	if _, issued, err := all.Lookup(e, f, number); issued || err != nil {
		return err // the decision refuses a duplicate
	}
	for node, err := range all.Scan(all.Schema().EntityByID(crm.EntityNode)) {
		if err != nil {
			return err
		}
		name := node.Value(crm.NodeSite).Str()
		if strings.EqualFold(name, site) && node.Value(crm.NodeRole).Str() == "replica" && node.Value(crm.NodeStatus).Str() != "removed" {
			return &crm.Error{Code: crm.CodeInvalid, Item: f.Name, Message: fmt.Sprintf(
				"%s belongs to the number series of branch %s, which may issue it too; leave the number empty, or create the record at that branch", number.Str(), name)}
		}
	}
	return nil
}
