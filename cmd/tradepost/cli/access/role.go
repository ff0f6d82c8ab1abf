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
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// A permission assigns one of accessLevels to each of permissionActions.
var (
	accessLevels      = []string{"none", "own", "team", "territory", "all"}
	permissionActions = []string{"read", "create", "edit", "delete", "export", "reveal", "import"}
)

func roleCommand(c *cli.Env) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{Use: "role", Short: "Manage roles and permissions",
		Long: `Manage roles and their permissions. A role has one permission per entity, and a default
permission ("*") for all other entities. See docs/administration/permissions.md for the access levels.

Permissions can be changed only on a master. They replicate to every branch.`},
		roleList(c), roleShow(c), roleSet(c), roleRemove(c))
}

// listPermissions returns the permissions of a role, or of all roles if role is empty.
func listPermissions(ctx context.Context, cl *client.Client, role string) ([]api.Record, error) {
	q := client.Query{Sort: "role,entity"}
	if role != "" {
		q.Filter = "role == " + query.Literal(crm.TextValue(role))
	}
	var items []api.Record
	for permission, err := range cl.Records().List(ctx, "permission", q) {
		if err != nil {
			return nil, err
		}
		items = append(items, permission)
	}
	if role != "" && len(items) == 0 {
		return nil, &crm.Error{Code: crm.CodeNotFound, Item: role, Message: "no such role; run `tradepost role list`"}
	}
	return items, nil
}

// checkRolesExist returns an error if one of the roles has no permissions, because such a role would grant
// no access.
func checkRolesExist(ctx context.Context, api *client.Client, roles []string) error {
	for _, role := range roles {
		_, err := listPermissions(ctx, api, role)
		if crm.CodeOf(err) == crm.CodeUnknownEntity { // a site manager cannot read permissions; the node checks their roles
			return nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// A roleOutput is one row of "role list".
type roleOutput struct {
	Role  string   `json:"role"`
	Users []string `json:"users"` // email addresses of the active users with the role
}

func roleList(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "list", Short: "List roles and their users", Args: cli.WantArgs(),
		Example: `  tradepost role list`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			api, err := c.Client()
			if err != nil {
				return err
			}
			permissions, err := listPermissions(cmd.Context(), api, "")
			if err != nil {
				return err
			}
			var roles []roleOutput
			for i := range permissions {
				if name := permissions[i].Text(field.Role); len(roles) == 0 || roles[len(roles)-1].Role != name {
					roles = append(roles, roleOutput{name, []string{}})
				}
			}
			for user, err := range api.Records().List(cmd.Context(), "user", client.Query{Filter: "active != false", Sort: "email"}) {
				if err != nil {
					return err
				}
				for i, r := range roles {
					if slices.Contains(strings.Split(user.Text(field.Roles), ";"), r.Role) {
						roles[i].Users = append(r.Users, user.Text(field.Email))
					}
				}
			}
			g := cli.NewGrid("role", "users")
			g.NoTruncate = true
			for _, r := range roles {
				g.Add(r.Role, strings.Join(r.Users, ", "))
			}
			return c.Print(cli.NewListing(roles), g.Render)
		}}
}

func roleShow(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:               "show ROLE",
		Short:             "Show the permissions of a role",
		Args:              cli.WantArgs("ROLE"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteFieldValues("permission", "role")),
		Example:           `  tradepost role show sales`,
		RunE: func(cmd *cobra.Command, args []string) error {
			api, err := c.Client()
			if err != nil {
				return err
			}
			permissions, err := listPermissions(cmd.Context(), api, args[0])
			if err != nil {
				return err
			}
			columns := slices.Concat([]string{"entity"}, permissionActions, []string{"hidden", "fixed", "only", "require_mfa"})
			return c.Print(cli.NewListing(permissions), cli.RecordGrid(permissions, columns).Render)
		},
	}
}

func roleSet(c *cli.Env) *cobra.Command {
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use:               "set ROLE ENTITY",
		Short:             "Set a role's permission for an entity",
		Args:              cli.WantArgs("ROLE", "ENTITY"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteFieldValues("permission", "role")),
		Long: `Set a role's permission for an entity. Use "*" as ENTITY to set the default for entities
without a permission of their own. The role is created if it does not exist. The default
does not allow changing settings, such as letterheads or retention rules, unless it is the
role's only permission and sets every action to all.

Omitted flags keep their current value. In a new permission they default to none.`,
		Example: `  tradepost role set sales account --edit own --hide credit_limit,annual_revenue
  tradepost role set erp order --read all --only number,account,total
  tradepost role set interns "*" --read territory --require-mfa`,
	}
	levels := map[string]*string{}
	for _, action := range permissionActions {
		levels[action] = cmd.Flags().String(action, "", action+" access level: "+strings.Join(accessLevels, ", "))
		cli.CompleteFlagChoices(cmd, action, accessLevels...)
	}
	hide := cmd.Flags().StringSlice("hide", nil, "fields to hide from the role (replaces the current list)")
	only := cmd.Flags().StringSlice("only", nil, "the only fields that the role can read; fields added later stay hidden (replaces the current list)")
	readOnly := cmd.Flags().StringSlice("read-only", nil, "fields that the role can read but not edit (replaces the current list)")
	requireMFA := cmd.Flags().Bool("require-mfa", false, "require a passkey, or a password and an authenticator app; applies to the whole role")
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		fields := api.Fields{}
		if cmd.Flags().Changed("require-mfa") {
			fields["require_mfa"] = *requireMFA
		}
		for action, level := range levels {
			if cmd.Flags().Changed(action) {
				fields[action] = *level
			}
		}
		for flag, list := range map[string]struct {
			field string
			names []string
		}{"hide": {"hidden", *hide}, "read-only": {"fixed", *readOnly}, "only": {"only", *only}} {
			if cmd.Flags().Changed(flag) {
				fields[list.field] = slices.DeleteFunc(list.names, func(name string) bool { return name == "" })
			}
		}
		if len(fields) == 0 {
			return cli.UsageError("role set", "nothing to set; pass a flag such as --read territory")
		}
		return cli.RunEdit(c, cmd, &wait, func(ctx context.Context, cl *client.Client, w client.Wait) (client.EditResult, error) {
			permission, err := findPermission(ctx, cl, args[0], args[1])
			if err != nil {
				return client.EditResult{}, err
			}
			if permission.ID != "" {
				var old struct{ Hidden []string }
				if err := permission.Decode(&old); err != nil {
					return client.EditResult{}, err
				}
				result, err := cl.Records().Patch(ctx, "permission", permission.ID, permission.ETag, fields, w)
				shown := slices.DeleteFunc(old.Hidden, func(name string) bool { return slices.Contains(*hide, name) })
				if err == nil && cmd.Flags().Changed("hide") && len(shown) > 0 {
					c.Note("--hide replaces the list, so these fields are no longer hidden: %s", strings.Join(shown, ", "))
				}
				return result, err
			}
			if !slices.ContainsFunc(permissionActions, cmd.Flags().Changed) && args[1] != "*" {
				return client.EditResult{}, cli.UsageError(args[1], "the role has no permission of its own for this entity, "+
					"and one without access levels would deny everything; pass them too, as in --read all --export all")
			}
			for _, action := range permissionActions {
				if fields[action] == nil {
					fields[action] = accessLevels[0]
				}
			}
			fields["role"], fields["entity"] = args[0], args[1]
			return cl.Records().Create(ctx, "permission", fields, w)
		})
	}
	return cmd
}

// findPermission returns a role's permission for an entity, or a record with an empty ID if there is none.
func findPermission(ctx context.Context, cl *client.Client, role, entity string) (api.Record, error) {
	filter := "role == " + query.Literal(crm.TextValue(role)) + " && entity == " + query.Literal(crm.TextValue(entity))
	page, _, err := cl.Records().Page(ctx, "permission", client.Query{Filter: filter})
	if err != nil || len(page.Items) == 0 {
		return api.Record{}, err
	}
	return page.Items[0], nil
}

func roleRemove(c *cli.Env) *cobra.Command {
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use:               "remove ROLE ENTITY",
		Short:             "Remove a role's permission for an entity",
		Args:              cli.WantArgs("ROLE", "ENTITY"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteFieldValues("permission", "role")),
		Long:              `Remove a role's permission for an entity. Its default permission ("*") then applies.`,
		Example:           `  tradepost role remove sales account`,
	}
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return cli.RunEdit(c, cmd, &wait, func(ctx context.Context, api *client.Client, w client.Wait) (client.EditResult, error) {
			permission, err := findPermission(ctx, api, args[0], args[1])
			if err == nil && permission.ID == "" {
				message := "the role has no permission for " + args[1] + "; run `tradepost role show` to list its permissions"
				err = &crm.Error{Code: crm.CodeNotFound, Item: args[0], Message: message}
			}
			if err != nil {
				return client.EditResult{}, err
			}
			return api.Records().Delete(ctx, "permission", permission.ID, permission.ETag, w)
		})
	}
	return cmd
}
