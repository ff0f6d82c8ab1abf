package company

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/dependency"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/money"
	"github.com/tradepost-crm/tradepost/store"
)

// ValidateCurrency is an [app.Validator]. It refuses an invalid company currency, and any change of a currency that is
// already set, unless it comes from [Editor.Change], which asks for confirmation.
func ValidateCurrency(rd *store.Reader, req *crm.Request, _ time.Time) error {
	for i := range req.Ops {
		op := &req.Ops[i]
		if op.Entity != crm.EntityField {
			continue
		}
		schema := rd.FullSchema()
		e, definition := schema.Entity(money.RateEntity), op.Draft().Cell(crm.MetaDefinition)
		if e == nil || e.Field(money.BaseField) == nil || op.Record != crm.MetadataID(e.ID, e.Field(money.BaseField).ID) || definition == nil {
			continue
		}
		var next crm.Field
		if err := json.Unmarshal([]byte(definition.Value.Str()), &next); err != nil {
			return app.Invalid("definition", "the definition is not valid JSON: %v", err)
		}
		switch current, invalid := money.CompanyCurrency(schema), app.CheckCurrency("currency", next.Default); {
		case next.Default == current:
		case invalid != nil:
			return invalid
		case current != "" && req.Intent != changeIntent:
			return app.Invalid("currency", "this would change the company's currency from %s to %s, which affects totals, filters and rules; "+
				"change it under Settings > Company, or with PATCH /api/v1/company-settings", current, next.Default)
		}
	}
	return nil
}

// requireConfirmation returns an error with crm.CodeConflict if a change of the company's currency to the given one
// affects invoices or saved definitions.
func requireConfirmation(ctx context.Context, c *app.Call, sources dependency.Sources, to string) error {
	var from string
	var invoices int
	err := c.ReadAt(ctx, app.Local, func(rd *app.Reader) (err error) {
		from = money.CompanyCurrency(rd.Schema())
		invoices, err = rd.Count(catalog.Invoice)
		return err
	})
	if err != nil || from == "" || from == to || app.CheckCurrency("currency", to) != nil {
		return err
	}
	dependents, err := sources.Find(ctx, c, api.DependencyTarget{Entity: money.RateEntity, Field: money.BaseField})
	if err != nil || invoices+len(dependents) == 0 {
		return err
	}
	message := fmt.Sprintf("existing invoices keep their currency, and totals will need exchange rates from %s to %s; "+
		"set confirm_currency to continue", from, to)
	if len(dependents) > 0 {
		names := make([]string, len(dependents))
		for i, d := range dependents {
			names[i] = d.Name
		}
		message = fmt.Sprintf("existing invoices keep their currency, but a threshold without one will mean %s instead of %s; "+
			"check %s, then set confirm_currency to continue", to, from, strings.Join(names, ", "))
	}
	return &crm.Error{Code: crm.CodeConflict, Item: "confirm_currency", Message: message}
}
