package app

import (
	"fmt"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// IntentReapply is the intent of an edit that repeats a rejected or parked one from the review queue.
const IntentReapply = "review.apply"

// checkDocumentNumbers rejects a new document whose number belongs to another node's series. That replica may be
// offline and issue the same number, and the masters would then reject its document. A reapplied edit
// keeps the number that its replica issued.
//
// The check is not part of the decision, which cannot distinguish a manually entered number from an issued
// one.
func (a *App) checkDocumentNumbers(unscoped *store.Reader, req crm.Request) error {
	if req.Intent == IntentReapply {
		return nil
	}
	for _, op := range req.Ops {
		e := unscoped.Schema().EntityByID(op.Entity)
		if e == nil || !op.Kind.MayCreate() {
			continue
		}
		for _, c := range op.Cells {
			if f := e.FieldByID(c.Field); f != nil && f.Series != "" {
				if err := a.checkDocumentNumber(unscoped, e, f, c.Value); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func (a *App) checkDocumentNumber(unscoped *store.Reader, e *crm.Entity, f *crm.Field, number crm.Value) error {
	site, ok := crm.SiteOfNumber(f.Series, number.Str())
	if !ok || !a.cfg.Master && strings.EqualFold(site, a.cfg.Site) {
		return nil
	}
	if _, inUse, err := unscoped.Lookup(e, f, number); inUse || err != nil {
		return err // if the number is already in use, the decision rejects it as a duplicate
	}
	for node, err := range unscoped.Scan(unscoped.Schema().EntityByID(crm.EntityNode)) {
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
