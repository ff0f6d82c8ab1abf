package data

import (
	"context"
	"maps"
	"strings"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm/field"
)

func isBillingDocument(entity string) bool { return entity == "invoice" || entity == "credit_note" }

// printWarnings prints what a document lacks, except for the fields that the command sets, and reports whether it printed anything.
func printWarnings(ctx context.Context, c *cli.Env, cl *client.Client, entity, id string, set api.Fields) (printed bool) {
	warnings, err := cl.Documents().Warnings(ctx, entity, id)
	if err != nil {
		c.Note("warning: cannot check the document for missing details: %v", err)
		return true
	}
	for _, w := range warnings {
		if set[w.Field] == nil && (w.Code != "due_date" || set["due_date"] == nil) {
			c.Note("warning: %s", w.Message)
			printed = true
		}
	}
	return printed
}

// confirmIssue prints the warnings for an order or a draft. If there are any, a user at a terminal can cancel. A script continues.
func confirmIssue(ctx context.Context, c *cli.Env, cl *client.Client, entity, id string, set api.Fields) error {
	if printWarnings(ctx, c, cl, entity, id, set) && c.StdinTTY && !c.NoInput {
		return c.Confirm("issue the document, which cannot be changed afterward")
	}
	return nil
}

// warnIfIssued prints the warnings for a document that was issued as it was created. r may be nil.
func warnIfIssued(ctx context.Context, c *cli.Env, cl *client.Client, r *api.Record) {
	if r != nil && isBillingDocument(r.Entity) && r.Text(field.Status) == "issued" {
		printWarnings(ctx, c, cl, r.Entity, r.ID, nil)
	}
}

// setsStatus reports whether fields has that status.
func setsStatus(fields api.Fields, status string) bool {
	return strings.EqualFold(string(maps.Collect(fields.JSON())["status"]), `"`+status+`"`)
}
