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
const completionTime = 500 * time.Millisecond

type completer = func(cmd *cobra.Command, args []string, part string) ([]string, cobra.ShellCompDirective)

// CompleteFromNode returns a completion function that gets its candidates from the node. If the node is
// unreachable, it offers nothing and reports no error.
func (c *Env) Live(words func(ctx context.Context, api *client.Client, args []string) []string) completer {
	return func(cmd *cobra.Command, args []string, part string) ([]string, cobra.ShellCompDirective) {
		if c.settle(cmd) != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		api, err := c.Client()
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		api.HTTP.Timeout = completionTime
		ctx, cancel := context.WithTimeout(cmd.Context(), completionTime)
		defer cancel()
		var out []string
		for _, w := range words(ctx, api, args) {
			if strings.HasPrefix(w, part) {
				out = append(out, w)
			}
		}
		return out, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace&directive(out)
	}
}

// noSpaceDirective suppresses the trailing space if every candidate ends in "=", such as name=.
func directive(words []string) cobra.ShellCompDirective {
	for _, w := range words {
		if !strings.HasSuffix(w, "=") {
			return 0
		}
	}
	return cobra.ShellCompDirectiveNoSpace
}

// EntityNames completes the first argument with entity names.
func EntityNames(ctx context.Context, api *client.Client, args []string) []string {
	schema, err := api.Schema(ctx)
	if err != nil || len(args) > 0 {
		return nil
	}
	return schema.Names()
}

// EntityFields completes an entity name and then one of its writable fields.
func EntityFields(ctx context.Context, api *client.Client, args []string) []string {
	switch len(args) {
	case 0:
		return EntityNames(ctx, api, args)
	case 1:
		return writable(ctx, api, args[0])
	}
	return nil
}

// FieldArguments completes an entity name, skips the next skip arguments, and then completes "field=".
func FieldArguments(skip int) func(ctx context.Context, api *client.Client, args []string) []string {
	return func(ctx context.Context, api *client.Client, args []string) []string {
		if len(args) == 0 {
			return EntityNames(ctx, api, args)
		}
		if len(args) < 1+skip {
			return nil
		}
		var out []string
		for _, name := range writable(ctx, api, args[0]) {
			out = append(out, name+"=")
		}
		return out
	}
}

// FieldList completes the fields of the entity that the first argument names.
func FieldList(ctx context.Context, api *client.Client, args []string) []string {
	if len(args) == 0 {
		return nil
	}
	return writable(ctx, api, args[0])
}

func writable(ctx context.Context, api *client.Client, entity string) []string {
	schema, err := api.Schema(ctx)
	if err != nil || schema.Entity(entity) == nil {
		return nil
	}
	var out []string
	for _, f := range schema.Entity(entity).Shown() {
		if !f.ReadOnly && f.ID >= crm.FirstField {
			out = append(out, f.Name)
		}
	}
	return out
}

// FieldValues completes with the values of a field in the first 200 records of a system entity.
func Named(entity, field string) func(ctx context.Context, api *client.Client, args []string) []string {
	return func(ctx context.Context, api *client.Client, _ []string) []string {
		page, _, err := api.Page(ctx, entity, client.Query{Limit: 200, Asked: client.Asked{Fields: []string{field}}})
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

// GrantNames completes a site name and then territory codes.
func GrantNames(ctx context.Context, api *client.Client, args []string) []string {
	if len(args) == 0 {
		return Named("site", "name")(ctx, api, args)
	}
	return Named("territory", "code")(ctx, api, args)
}

// CompleteFlag completes the values of a flag with words from the node. It panics if there is no such flag.
func (c *Env) CompleteFlag(cmd *cobra.Command, flag string, words func(ctx context.Context, api *client.Client, args []string) []string) {
	if err := cmd.RegisterFlagCompletionFunc(flag, c.Live(words)); err != nil {
		panic(err) // the flag does not exist
	}
}
