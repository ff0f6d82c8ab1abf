package app

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// checkDocumentNumbers rejects a new document whose number belongs to another node's series. That replica may be
// offline and issue the same number, and the masters would then reject its document. An edit that is
// applied from the review queue keeps the number that its replica issued, and so does a recovered document.
//
// The check runs here because package crm/decide cannot distinguish a manually entered number from an issued
// one.
func (a *App) checkDocumentNumbers(unscoped *store.Reader, req crm.Request) error {
	if req.Intent == crm.IntentRecover || req.Intent == crm.IntentRecoverImport {
		return nil
	}
	reviewed, err := reviewedOps(unscoped, req)
	if err != nil {
		return err
	}
	for _, op := range req.Ops {
		e := unscoped.Schema().EntityByID(op.Entity)
		if e == nil || !op.Kind.MayCreate() {
			continue
		}
		for _, c := range op.Cells {
			if f := e.FieldByID(c.Field); f != nil && f.Series != "" && !setsNumber(reviewed[op.Record.String()], f, c.Value) {
				if err := a.checkDocumentNumber(unscoped, e, f, c.Value); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// reviewedOps finds the open review items that req resolves, which are those that it has a guard on. It returns
// the items' ops that create records, keyed by record ID.
func reviewedOps(unscoped *store.Reader, req crm.Request) (map[string]crm.OpJSON, error) {
	out := map[string]crm.OpJSON{}
	for _, g := range req.Guards {
		if g.Entity != crm.EntityReview {
			continue
		}
		item, err := unscoped.Record(g.Entity, g.Record)
		if err != nil {
			return nil, err
		}
		var ops []crm.OpJSON
		if item == nil || !isRefusedEdit(item) || json.Unmarshal([]byte(item.Value(crm.ReviewOps).Str()), &ops) != nil {
			continue
		}
		for _, op := range ops {
			if op.Op == crm.OpCreate.String() || op.Op == crm.OpFill.String() {
				out[op.Record] = op
			}
		}
	}
	return out, nil
}

// isRefusedEdit reports whether the review item is open and holds an edit that the masters did not apply. A
// node can create alerts and notices with any content, so those do not count.
func isRefusedEdit(item *crm.Record) bool {
	kind := item.Value(crm.ReviewKind).Str()
	return item.Value(crm.ReviewStatus).Str() == "open" && (kind == "rejected" || kind == "parked")
}

func setsNumber(op crm.OpJSON, f *crm.Field, number crm.Value) bool {
	var text string
	return json.Unmarshal(op.Fields[f.Name], &text) == nil && text == number.Str()
}

func (a *App) checkDocumentNumber(unscoped *store.Reader, e *crm.Entity, f *crm.Field, number crm.Value) error {
	site, node, ok := f.IssuerOfNumber(number.Str())
	if !ok || !a.cfg.Master && strings.EqualFold(site, a.cfg.Site) {
		return nil
	}
	if _, inUse, err := unscoped.Lookup(e, f, number); inUse || err != nil {
		return err // if the number is already in use, the decision rejects it as a duplicate
	}
	issuer, err := findIssuer(unscoped, site, node)
	if issuer == nil || issuer.Value(crm.NodeStatus).Str() == "removed" {
		return err
	}
	message := fmt.Sprintf("%s belongs to the number series of branch %s, which may issue it too; "+
		"leave the number empty, or create the record at that branch",
		number.Str(), issuer.Value(crm.NodeSite).Str())
	return &crm.Error{Code: crm.CodeInvalid, Item: f.Name, Message: message}
}

// findIssuer returns the site's replica with that node number, or its first replica if number is "". It may return nil.
func findIssuer(unscoped *store.Reader, site, number string) (issuer *crm.Record, _ error) {
	for node, err := range unscoped.Scan(unscoped.Schema().EntityByID(crm.EntityNode)) {
		if err != nil {
			return nil, err
		}
		if !strings.EqualFold(node.Value(crm.NodeSite).Str(), site) || node.Value(crm.NodeRole).Str() != "replica" {
			continue
		}
		n := node.Value(crm.NodeNumber)
		if n.String() == number || number == "" && (issuer == nil || n.Int() < issuer.Value(crm.NodeNumber).Int()) {
			issuer = node
		}
	}
	return issuer, nil
}
