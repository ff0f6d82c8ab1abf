package app

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/store"
)

// addInheritedValues sets the inherited value in each op that creates a record; see [derive.Inherited]. If the
// caller may not set the field, the op is left unchanged and the value is derived when the mutation is
// evaluated.
func addInheritedValues(rd, unscoped *store.Reader, ops []crm.Op) error {
	for i := range ops {
		in, err := derive.Inherited(unscoped, ops, i)
		if err != nil {
			return err
		}
		if !in.Value.IsNull() {
			setIfPermitted(rd, &ops[i], in)
		}
	}
	return nil
}

// addNewAccountTerms completes each op that moves a quote or an order to another account; see [derive.NewAccountTerms].
func addNewAccountTerms(rd *store.Reader, ops []crm.Op) error {
	for i := range ops {
		inputs, err := derive.NewAccountTerms(rd, &ops[i])
		if err != nil {
			return err
		}
		for _, in := range inputs {
			setIfPermitted(rd, &ops[i], in)
		}
	}
	return nil
}

// addLineTaxes completes the tax of the lines and the freight in req; see [derive.LineTax] and [derive.FreightTax].
// Imported records keep the tax that they had.
func addLineTaxes(rd, unscoped *store.Reader, req crm.Request) error {
	if crm.IsImportIntent(req.Intent) {
		return nil
	}
	seller := derive.Seller{Actor: req.Actor, Site: rd.Site()}
	for i := range req.Ops {
		inputs, err := derive.LineTax(unscoped, req.Ops, i, seller)
		if err != nil {
			return err
		}
		freightTax, err := derive.FreightTax(unscoped, req.Ops, i, seller)
		if err != nil {
			return err
		}
		if !freightTax.Value.IsNull() && !crm.IsApplyIntent(req.Intent) { // a held edit keeps its totals
			inputs = append(inputs, freightTax)
		}
		for _, in := range inputs {
			setIfPermitted(rd, &req.Ops[i], in)
		}
	}
	return nil
}

// addTaxBasis makes each new sales document say whether its prices include tax. Held or rejected work is saved later as a
// new edit, which gets the defaults of that day, and its total would differ from the one that the author saw.
func addTaxBasis(rd, unscoped *store.Reader, req crm.Request) error {
	if crm.IsImportIntent(req.Intent) {
		return nil
	}
	for i := range req.Ops {
		in, err := derive.TaxBasis(unscoped, &req.Ops[i])
		if err != nil {
			return err
		}
		if !in.Value.IsNull() {
			setIfPermitted(rd, &req.Ops[i], in)
		}
	}
	return nil
}

// setIfPermitted makes op set a value, unless the caller may not set the field.
func setIfPermitted(rd *store.Reader, op *crm.Op, in crm.Input) {
	changed := *op
	changed.Cells = append(slices.DeleteFunc(slices.Clone(op.Cells), func(c crm.Input) bool { return c.Field == in.Field }), in)
	SortInputs(changed.Cells)
	if rd.PrecheckOps([]crm.Op{changed}) == nil {
		*op = changed
	}
}
