package cli

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/crm"
)

// completionTimeout limits how long shell completion waits for the node.
const completionTimeout = 500 * time.Millisecond

type completer = func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective)

// CompleteFromNode returns a shell completion function that calls candidates with a client for the
// selected node. If the node is unreachable, it offers nothing and reports no error.
func (c *Env) CompleteFromNode(candidates func(ctx context.Context, api *client.Client, args []string) []string) completer {
	return func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
		if c.resolveGlobals(cmd) != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		api, err := c.Client()
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		api.HTTP.Timeout = completionTimeout
		ctx, cancel := context.WithTimeout(cmd.Context(), completionTimeout)
		defer cancel()
		var out []string
		for _, w := range candidates(ctx, api, args) {
			if strings.HasPrefix(w, prefix) {
				out = append(out, w)
			}
		}
		return out, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace&noSpaceDirective(out)
	}
}

// noSpaceDirective returns the directive that suppresses the trailing space if every candidate ends in
// "=", such as name=. Otherwise it returns 0.
func noSpaceDirective(words []string) cobra.ShellCompDirective {
	for _, w := range words {
		if !strings.HasSuffix(w, "=") {
			return 0
		}
	}
	return cobra.ShellCompDirectiveNoSpace
}

// CompleteEntityNames completes the first argument with entity names.
func CompleteEntityNames(ctx context.Context, api *client.Client, args []string) []string {
	schema, err := api.Schema().Get(ctx)
	if err != nil || len(args) > 0 {
		return nil
	}
	return schema.EntityNames()
}

// CompleteEntityThenField completes an entity name and then one of its writable fields.
func CompleteEntityThenField(ctx context.Context, api *client.Client, args []string) []string {
	switch len(args) {
	case 0:
		return CompleteEntityNames(ctx, api, args)
	case 1:
		return writableFields(ctx, api, args[0])
	}
	return nil
}

// CompleteFieldAssignments returns a function that completes the first argument with an entity name,
// offers nothing for the next skip arguments, and completes the rest with "field=".
func CompleteFieldAssignments(skip int) func(ctx context.Context, api *client.Client, args []string) []string {
	return func(ctx context.Context, api *client.Client, args []string) []string {
		if len(args) == 0 {
			return CompleteEntityNames(ctx, api, args)
		}
		if len(args) < 1+skip {
			return nil
		}
		var out []string
		for _, name := range writableFields(ctx, api, args[0]) {
			out = append(out, name+"=")
		}
		return out
	}
}

// CompleteFieldNames completes with the writable fields of the entity that the first argument names.
func CompleteFieldNames(ctx context.Context, api *client.Client, args []string) []string {
	if len(args) == 0 {
		return nil
	}
	return writableFields(ctx, api, args[0])
}

func writableFields(ctx context.Context, api *client.Client, entity string) []string {
	schema, err := api.Schema().Get(ctx)
	if err != nil || schema.Entity(entity) == nil {
		return nil
	}
	var out []string
	for _, f := range schema.Entity(entity).ActiveFields() {
		if !f.ReadOnly && f.ID >= crm.FirstField {
			out = append(out, f.Name)
		}
	}
	return out
}

// CompleteFieldValues returns a function that completes with the values of a field in the first 200
// records of a system entity.
func CompleteFieldValues(entity, field string) func(ctx context.Context, api *client.Client, args []string) []string {
	return func(ctx context.Context, api *client.Client, _ []string) []string {
		page, _, err := api.Records().Page(ctx, entity, client.Query{Limit: 200, ReadOptions: client.ReadOptions{Fields: []string{field}}})
		if err != nil {
			return nil
		}
		var out []string
		for i := range page.Items {
			out = append(out, page.Items[i].Text(field))
		}
		return out
	}
}

// CompleteSiteThenTerritories completes a site name and then territory codes.
func CompleteSiteThenTerritories(ctx context.Context, api *client.Client, args []string) []string {
	if len(args) == 0 {
		return CompleteFieldValues("site", "name")(ctx, api, args)
	}
	return CompleteFieldValues("territory", "code")(ctx, api, args)
}

// CompleteFlagFromNode sets up shell completion for the values of a flag, as [Env.CompleteFromNode] does
// for arguments. It panics if there is no such flag.
func (c *Env) CompleteFlagFromNode(cmd *cobra.Command, flag string, words func(ctx context.Context, api *client.Client, args []string) []string) {
	if err := cmd.RegisterFlagCompletionFunc(flag, c.CompleteFromNode(words)); err != nil {
		panic(err) // the flag does not exist
	}
}
