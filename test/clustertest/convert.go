package clustertest

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// convert has a clerk make a customer of a lead: NODE lead/ALIAS [account=… contact=…]
// [field=value …]. What the lead becomes is called by its alias too, so a script tells
// whether two conversions made one customer.
func convert(w *world, ctx context.Context, args []string) error {
	client, err := w.client(ctx, args[0])
	if err != nil {
		return err
	}
	to := api.ConversionText{Account: api.NewRecord, Contact: api.NewRecord}
	fields := options(args[2:])
	for name, into := range map[string]*string{"account": &to.Account, "contact": &to.Contact} {
		if alias, ok := fields[name]; ok {
			*into = w.id(name + "/" + alias).String()
		}
		delete(fields, name)
	}
	if _, ok := fields["match"]; ok { // let the node say what the lead may be
		to.Account, to.Contact = "", ""
		delete(fields, "match")
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if to.Opportunity == nil {
			to.Opportunity = api.Fields{}
		}
		to.Opportunity[name] = fields[name]
	}
	got, err := client.Convert(ctx, w.id(args[1]).String(), to, 0)
	if err != nil {
		return err
	}
	_, alias, _ := strings.Cut(args[1], "/")
	for _, it := range got.Items[:len(got.Items)-1] {
		id, err := crm.ParseRecordID(it.ID)
		if err != nil {
			return err
		}
		name := it.Entity + "/" + alias
		if known := w.name(it.Entity, it.ID); known != it.Entity {
			name = known
		}
		w.ids[name] = id
		w.printf("%s %s", name, cmp.Or(it.Text("name"), it.Text("last_name")))
	}
	return w.keep(ctx, args[0], got)
}
