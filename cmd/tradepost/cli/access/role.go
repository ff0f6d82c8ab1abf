package access

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// A permission assigns one of accessLevels to each of permissionActions.
var (
	rightLevels  = []string{"none", "own", "team", "territory", "all"}
	rightActions = []string{"read", "create", "edit", "delete", "export", "reveal"}
)

func roleCommand(c *cli.Env) *cobra.Command {
	return cli.Grouped(&cobra.Command{Use: "role", Short: "Manage roles and permissions",
		Long: `Manage roles and their permissions. A role has one permission per entity, and a default
permission ("*") for all other entities. See docs/rights.md for the access levels.

Permissions can be changed only on a master. They replicate to every branch.`},
		roleList(c), roleShow(c), roleSet(c), roleRemove(c))
}

// listPermissions returns the permissions of a role, or of all roles if role is empty.
func rightsOf(ctx context.Context, cl *client.Client, role string) ([]api.Item, error) {
	q := client.Query{Sort: "role,entity"}
	if role != "" {
		q.Filter = "role == " + query.Literal(crm.TextValue(role))
	}
	var items []api.Item
	for it, err := range cl.List(ctx, "right", q) {
		if err != nil {
			return nil, err
		}
		items = append(items, it)
	}
	if role != "" && len(items) == 0 {
		return nil, &crm.Error{Code: crm.CodeNotFound, Item: role, Message: "no such role; run `tradepost role list`"}
	}
	return items, nil
}

// checkRolesExist rejects a role that has no permissions, because it would grant no access.
func knownRoles(ctx context.Context, api *client.Client, roles []string) error {
	for _, role := range roles {
		if _, err := rightsOf(ctx, api, role); err != nil {
			return err
		}
	}
	return nil
}

// A roleText is one row of "role list".
type roleText struct {
	Role  string   `json:"role"`
	Users []string `json:"users"` // email addresses of the active users with the role
}

func roleList(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "list", Short: "List roles and their users", Args: cli.Want(),
		Example: `  tradepost role list`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			api, err := c.Client()
			if err != nil {
				return err
			}
			rights, err := rightsOf(cmd.Context(), api, "")
			if err != nil {
				return err
			}
			var roles []roleText
			for i := range rights {
				if name := rights[i].Text("role"); len(roles) == 0 || roles[len(roles)-1].Role != name {
					roles = append(roles, roleText{name, []string{}})
				}
			}
			for user, err := range api.List(cmd.Context(), "user", client.Query{Filter: "active != false", Sort: "email"}) {
				if err != nil {
					return err
				}
				for i, r := range roles {
					if slices.Contains(strings.Split(user.Text("roles"), ";"), r.Role) {
						roles[i].Users = append(r.Users, user.Text("email"))
					}
				}
			}
			g := cli.Columns("role", "users")
			g.Whole = true
			for _, r := range roles {
				g.Add(r.Role, strings.Join(r.Users, ", "))
			}
			return c.Print(cli.List(roles), g.Render)
		}}
}

func roleShow(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "show ROLE", Short: "Show the permissions of a role", Args: cli.Want("ROLE"), ValidArgsFunction: c.Live(cli.Named("right", "role")),
		Example: `  tradepost role show sales`,
		RunE: func(cmd *cobra.Command, args []string) error {
			api, err := c.Client()
			if err != nil {
				return err
			}
			rights, err := rightsOf(cmd.Context(), api, args[0])
			if err != nil {
				return err
			}
			return c.Print(cli.List(rights), cli.ItemGrid(rights, slices.Concat([]string{"entity"}, rightActions, []string{"hidden", "fixed", "only", "two_proofs"})).Render)
		}}
}

func roleSet(c *cli.Env) *cobra.Command {
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use: "set ROLE ENTITY", Short: "Set a role's permission for an entity", Args: cli.Want("ROLE", "ENTITY"), ValidArgsFunction: c.Live(cli.Named("right", "role")),
		Long: `Set a role's permission for an entity. Use "*" as ENTITY to set the default for entities
without a permission of their own. The role is created if it does not exist.

Omitted flags keep their current value. In a new permission they default to none.`,
		Example: `  tradepost role set sales account --edit own --hide credit_limit,annual_revenue
  tradepost role set erp order --read all --only number,account,total
  tradepost role set interns "*" --read territory --require-mfa`,
	}
	levels := map[string]*string{}
	for _, action := range rightActions {
		levels[action] = cmd.Flags().String(action, "", action+" access level: "+strings.Join(rightLevels, ", "))
		cli.Complete(cmd, action, rightLevels...)
	}
	hide := cmd.Flags().StringSlice("hide", nil, "fields to hide from the role (replaces the current list)")
	only := cmd.Flags().StringSlice("only", nil, "the only fields that the role can read; fields added later stay hidden (replaces the current list)")
	fix := cmd.Flags().StringSlice("read-only", nil, "fields that the role can read but not edit (replaces the current list)")
	twice := cmd.Flags().Bool("require-mfa", false, "require a passkey, or a password and an authenticator app; applies to the whole role")
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		fields := api.Fields{}
		if cmd.Flags().Changed("require-mfa") {
			fields["two_proofs"] = *twice
		}
		for action, level := range levels {
			if cmd.Flags().Changed(action) {
				fields[action] = *level
			}
		}
		for flag, into := range map[string]struct {
			field string
			names []string
		}{"hide": {"hidden", *hide}, "read-only": {"fixed", *fix}, "only": {"only", *only}} {
			if cmd.Flags().Changed(flag) {
				fields[into.field] = slices.DeleteFunc(into.names, func(name string) bool { return name == "" })
			}
		}
		if len(fields) == 0 {
			return cli.Usage("role set", "nothing to set; pass a flag such as --read territory")
		}
		return cli.Edit(c, cmd, &wait, func(ctx context.Context, cl *client.Client, w client.Wait) (client.Edited, error) {
			it, err := rightFor(ctx, cl, args[0], args[1])
			if err != nil {
				return client.Edited{}, err
			}
			if it.ID != "" {
				return cl.Patch(ctx, "right", it.ID, it.Token, fields, w)
			}
			for _, action := range rightActions {
				if fields[action] == nil {
					fields[action] = rightLevels[0]
				}
			}
			fields["role"], fields["entity"] = args[0], args[1]
			return cl.Create(ctx, "right", fields, w)
		})
	}
	return cmd
}

// findPermission returns a role's permission for an entity, or an item with an empty ID if there is none.
func rightFor(ctx context.Context, cl *client.Client, role, entity string) (api.Item, error) {
	page, _, err := cl.Page(ctx, "right", client.Query{Filter: "role == " + query.Literal(crm.TextValue(role)) + " && entity == " + query.Literal(crm.TextValue(entity))})
	if err != nil || len(page.Items) == 0 {
		return api.Item{}, err
	}
	return page.Items[0], nil
}

func roleRemove(c *cli.Env) *cobra.Command {
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use: "remove ROLE ENTITY", Short: "Remove a role's permission for an entity", Args: cli.Want("ROLE", "ENTITY"), ValidArgsFunction: c.Live(cli.Named("right", "role")),
		Long:    `Remove a role's permission for an entity. Its default permission ("*") then applies.`,
		Example: `  tradepost role remove sales account`,
	}
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return cli.Edit(c, cmd, &wait, func(ctx context.Context, api *client.Client, w client.Wait) (client.Edited, error) {
			it, err := rightFor(ctx, api, args[0], args[1])
			if err == nil && it.ID == "" {
				err = &crm.Error{Code: crm.CodeNotFound, Item: args[0], Message: "the role has no permission for " + args[1] + "; run `tradepost role show` to list its permissions"}
			}
			if err != nil {
				return client.Edited{}, err
			}
			return api.Delete(ctx, "right", it.ID, it.Token, w)
		})
	}
	return cmd
}
