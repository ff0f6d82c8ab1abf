package clustertest

import (
	"context"
	"encoding/json"

	"gopkg.in/yaml.v3"

	"github.com/tradepost-crm/tradepost/crm/schemadiff"
)

// shape makes one entity what the text says, through the HTTP API: a flow of YAML such as
// "{name: machine, fields: [{name: serial}]}".
func shape(w *world, ctx context.Context, args []string) error {
	var tree any
	if err := yaml.Unmarshal([]byte(args[1]), &tree); err != nil {
		return err
	}
	text, err := json.Marshal(tree)
	if err != nil {
		return err
	}
	var d schemadiff.Design
	d.Entities = make([]schemadiff.Entity, 1)
	if err := json.Unmarshal(text, &d.Entities[0]); err != nil {
		return err
	}
	client, err := w.client(ctx, args[0])
	if err != nil {
		return err
	}
	got, err := client.Design(ctx, d, false)
	for _, c := range got.Changes {
		what := c.Entity
		if c.Field != "" {
			what += "." + c.Field
		}
		w.printf("%s %s", c.Action, what)
	}
	return err
}
