package clustertest

import (
	"context"
	"fmt"
	"strings"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// followUp makes the next document of a sale and calls it as the script says. Of the words
// NUMBER=QUANTITY each is a line, and the others are fields.
func followUp(w *world, ctx context.Context, args []string) error {
	conn, err := w.client(ctx, args[0])
	if err != nil {
		return err
	}
	what := api.FollowUpText{}
	for name, value := range options(args[3:]) {
		into := &what.Fields
		if strings.Trim(name, "0123456789") == "" {
			into = &what.Lines
		}
		if *into == nil {
			*into = api.Fields{}
		}
		(*into)[name] = value
	}
	from, _, _ := strings.Cut(args[1], "/")
	to, _, _ := strings.Cut(args[2], "/")
	do := map[string]func(context.Context, string, api.FollowUpText, client.Wait) (client.Mutated, error){
		"quote order": conn.Order, "order shipment": conn.Ship, "order invoice": conn.Invoice, "invoice credit_note": conn.Credit}[from+" "+to]
	if do == nil {
		return fmt.Errorf("no %s is made of a %s", to, from)
	}
	got, err := do(ctx, w.id(args[1]).String(), what, 0)
	if err != nil {
		return err
	}
	if w.ids[args[2]], err = crm.ParseRecordID(got.Items[0].ID); err != nil {
		return err
	}
	return w.keep(ctx, args[0], got)
}
