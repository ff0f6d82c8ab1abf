package clustertest

import (
	"context"
	"encoding/json"

	"go.yaml.in/yaml/v3"

	"github.com/tradepost-crm/tradepost/crm/schemadiff"
)

// applySchema creates or changes one entity through the HTTP API. The entity is given in YAML flow style,
// such as "{name: machine, fields: [{name: serial}]}".
func applySchema(env *scriptEnv, ctx context.Context, args []string) error {
	var tree any
	if err := yaml.Unmarshal([]byte(args[1]), &tree); err != nil {
		return err
	}
	text, err := json.Marshal(tree)
	if err != nil {
		return err
	}
	var spec schemadiff.Spec
	spec.Entities = make([]schemadiff.Entity, 1)
	if err := json.Unmarshal(text, &spec.Entities[0]); err != nil {
		return err
	}
	client, err := env.client(ctx, args[0])
	if err != nil {
		return err
	}
	got, err := client.Schema().Apply(ctx, spec, false)
	for _, c := range got.Changes {
		target := c.Entity
		if c.Field != "" {
			target += "." + c.Field
		}
		env.printf("%s %s", c.Action, target)
	}
	return err
}
