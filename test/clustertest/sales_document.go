package clustertest

import (
	"context"
	"fmt"
	"strings"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// convertDocument creates the next sales document, such as an order from a quote, under the given alias.
// Arguments of the form NUMBER=QUANTITY select lines, and the others set fields.
func convertDocument(env *scriptEnv, ctx context.Context, args []string) error {
	conn, err := env.client(ctx, args[0])
	if err != nil {
		return err
	}
	req := api.ConvertDocumentRequest{}
	for name, value := range parseOptions(args[3:]) {
		dst := &req.Fields
		if strings.Trim(name, "0123456789") == "" {
			dst = &req.Lines
		}
		if *dst == nil {
			*dst = api.Fields{}
		}
		(*dst)[name] = value
	}
	from, _, _ := strings.Cut(args[1], "/")
	to, _, _ := strings.Cut(args[2], "/")
	convertFn := map[string]func(context.Context, string, api.ConvertDocumentRequest, client.Wait) (client.MutationResult, error){
		"quote order": conn.Sales().Order, "order shipment": conn.Sales().Ship,
		"order invoice": conn.Sales().Invoice, "invoice credit_note": conn.Sales().Credit}[from+" "+to]
	if convertFn == nil {
		return fmt.Errorf("cannot create %s from %s", to, from)
	}
	got, err := convertFn(ctx, env.id(args[1]).String(), req, 0)
	if err != nil {
		return err
	}
	if env.ids[args[2]], err = crm.ParseRecordID(got.Items[0].ID); err != nil {
		return err
	}
	return env.recordEdit(ctx, args[0], got)
}
