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

// rightLevels and rightActions are what a right says.
var (
	rightLevels  = []string{"none", "own", "team", "territory", "all"}
	rightActions = []string{"read", "create", "edit", "delete", "export", "reveal"}
)

func roleCommand(c *cli.Env) *cobra.Command {
	return cli.Grouped(&cobra.Command{Use: "role", Short: "What people may see and do",
		Long: `What people may see and do. A role has a right for each entity, and one for "*",
which goes for all others. docs/rights.md explains how far each level reaches.
Only a master changes rights; they travel to every branch.`},
		roleList(c), roleShow(c), roleSet(c), roleRemove(c))
}

// rightsOf returns the rights of one role, or of all.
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
		return nil, &crm.Error{Code: crm.CodeNotFound, Item: role, Message: "no such role; tradepost role list shows them"}
	}
	return items, nil
}

// knownRoles refuses a role that has no rights: it would let nobody see anything.
func knownRoles(ctx context.Context, api *client.Client, roles []string) error {
	for _, role := range roles {
		if _, err := rightsOf(ctx, api, role); err != nil {
			return err
		}
	}
	return nil
}

// A roleText is a role in a list.
type roleText struct {
	Role  string   `json:"role"`
	Users []string `json:"users"` // who have it
}

func roleList(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "list", Short: "List the roles, and who has them", Args: cli.Want(), RunE: func(cmd *cobra.Command, _ []string) error {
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
	return &cobra.Command{Use: "show ROLE", Short: "Show the rights of a role", Args: cli.Want("ROLE"), ValidArgsFunction: c.Live(cli.Named("right", "role")), RunE: func(cmd *cobra.Command, args []string) error {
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
		Use: "set ROLE ENTITY", Short: "Say what a role may do with the records of an entity", Args: cli.Want("ROLE", "ENTITY"), ValidArgsFunction: c.Live(cli.Named("right", "role")),
		Long: `Say what a role may do with the records of an entity, or with "*" of all that it
has no right of its own for. A role that has none yet is new. What is not said
stays as it is, and is none in a new right.`,
		Example: `  tradepost role set sales account --edit own --hide credit_limit,annual_revenue
  tradepost role set interns "*" --read territory
  tradepost role set erp order --read all --only number,account,total
  tradepost role set sales "*" --two-proofs
  tradepost role set unassigned "*" --read none --create none --edit none --delete none --export none --reveal none`,
	}
	levels := map[string]*string{}
	for _, action := range rightActions {
		levels[action] = cmd.Flags().String(action, "", "how far it may "+action+": "+strings.Join(rightLevels, ", "))
		cli.Complete(cmd, action, rightLevels...)
	}
	hide := cmd.Flags().StringSlice("hide", nil, "a field that it does not see; all of them")
	only := cmd.Flags().StringSlice("only", nil, "a field that it sees; all of them: it sees no other, nor any that is added later")
	fix := cmd.Flags().StringSlice("fix", nil, "a field that it sees and does not enter; all of them")
	twice := cmd.Flags().Bool("two-proofs", false, "its people sign in with a passkey, or with a password and a telephone; said of one entity, it goes for all")
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		fields := api.Fields{}
		if cmd.Flags().Changed("two-proofs") {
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
		}{"hide": {"hidden", *hide}, "fix": {"fixed", *fix}, "only": {"only", *only}} {
			if cmd.Flags().Changed(flag) {
				fields[into.field] = slices.DeleteFunc(into.names, func(name string) bool { return name == "" })
			}
		}
		if len(fields) == 0 {
			return cli.Usage("role set", "say what the role may, as --read territory")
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

// rightFor returns what a role may do with an entity, without an ID if nothing says it.
func rightFor(ctx context.Context, cl *client.Client, role, entity string) (api.Item, error) {
	page, _, err := cl.Page(ctx, "right", client.Query{Filter: "role == " + query.Literal(crm.TextValue(role)) + " && entity == " + query.Literal(crm.TextValue(entity))})
	if err != nil || len(page.Items) == 0 {
		return api.Item{}, err
	}
	return page.Items[0], nil
}

func roleRemove(c *cli.Env) *cobra.Command {
	var wait cli.WaitFlag
	cmd := &cobra.Command{Use: "remove ROLE ENTITY", Short: `Remove a role's right for an entity, for which that for "*" then goes`, Args: cli.Want("ROLE", "ENTITY"), ValidArgsFunction: c.Live(cli.Named("right", "role"))}
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return cli.Edit(c, cmd, &wait, func(ctx context.Context, api *client.Client, w client.Wait) (client.Edited, error) {
			it, err := rightFor(ctx, api, args[0], args[1])
			if err == nil && it.ID == "" {
				err = &crm.Error{Code: crm.CodeNotFound, Item: args[0], Message: "the role has no right of its own for " + args[1] + "; tradepost role show lists those it has"}
			}
			if err != nil {
				return client.Edited{}, err
			}
			return api.Delete(ctx, "right", it.ID, it.Token, w)
		})
	}
	return cmd
}
