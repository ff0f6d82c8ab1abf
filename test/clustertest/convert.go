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

// convert converts a lead: NODE lead/ALIAS [account=… contact=…] [field=value …]. The resulting records
// get the lead's alias, so a script can check whether two conversions produced the same customer.
func convert(env *scriptEnv, ctx context.Context, args []string) error {
	client, err := env.client(ctx, args[0])
	if err != nil {
		return err
	}
	req := api.ConvertLeadRequest{Account: api.NewRecord, Contact: api.NewRecord}
	fields := parseOptions(args[2:])
	for name, dst := range map[string]*string{"account": &req.Account, "contact": &req.Contact} {
		if alias, ok := fields[name]; ok {
			*dst = env.id(name + "/" + alias).String()
		}
		delete(fields, name)
	}
	if _, ok := fields["match"]; ok { // let the node look for matching records
		req.Account, req.Contact = "", ""
		delete(fields, "match")
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if req.Opportunity == nil {
			req.Opportunity = api.Fields{}
		}
		req.Opportunity[name] = fields[name]
	}
	got, err := client.Leads().Convert(ctx, env.id(args[1]).String(), req, 0)
	if err != nil {
		return err
	}
	_, alias, _ := strings.Cut(args[1], "/")
	for _, item := range got.Items[:len(got.Items)-1] {
		id, err := crm.ParseRecordID(item.ID)
		if err != nil {
			return err
		}
		name := item.Entity + "/" + alias
		if existingAlias := env.aliasOf(item.Entity, item.ID); existingAlias != item.Entity {
			name = existingAlias
		}
		env.ids[name] = id
		env.printf("%s %s", name, cmp.Or(item.Text("name"), item.Text("last_name")))
	}
	return env.recordEdit(ctx, args[0], got)
}
