package access

import (
	"cmp"
	"context"
	"fmt"
	"maps"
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

func userCommand(c *cli.Env) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{Use: "user", Short: "Manage users, sessions and service accounts",
		Long: `Manage users and assign their roles. Use "tradepost role" to manage the permissions of a
role. See docs/administration/permissions.md.`},
		userAdd(c), userList(c), userEdit(c), userPassword(c), userInvite(c), userSignOut(c), userToken(c), userRevoke(c))
}

// userFlags holds the flags that set the fields of a user record.
type userFlags struct {
	name, site, team string
	timeZone, locale string
	roles            []string
	signInSites      []string
}

func (u *userFlags) register(c *cli.Env, cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&u.name, "name", "", "display name")
	f.StringSliceVar(&u.roles, "role", nil, "roles of the user (replaces the current list)")
	f.StringVar(&u.site, "site", "", "site where the user works")
	f.StringSliceVar(&u.signInSites, "signin-sites", nil,
		"other sites where the user may sign in; they receive the user's credentials (replaces the current list)")
	f.StringVar(&u.team, "team", "", "team of the user; created if it is new")
	f.StringVar(&u.timeZone, "time-zone", "", "time zone of the user, such as Europe/Oslo (default: the site's)")
	f.StringVar(&u.locale, "locale", "", "language and region of the user, such as en-US; determines the first day of the week")
	c.CompleteFlagFromNode(cmd, "role", cli.CompleteFieldValues("permission", "role"))
	c.CompleteFlagFromNode(cmd, "signin-sites", cli.CompleteFieldValues("site", "name"))
	c.CompleteFlagFromNode(cmd, "team", cli.CompleteFieldValues("team", "name"))
	c.CompleteFlagFromNode(cmd, "site", cli.CompleteFieldValues("site", "name"))
}

// changedFields returns the fields whose flags were set.
func (u *userFlags) changedFields(cmd *cobra.Command) api.Fields {
	out := api.Fields{}
	for flag, fields := range map[string]api.Fields{"name": {"name": u.name}, "role": {"roles": u.roles}, "site": {"site": u.site}, "team": {"team": u.team},
		"time-zone": {"time_zone": u.timeZone}, "locale": {"locale": u.locale}, "signin-sites": {"signin_sites": u.signInSites}} {
		if cmd.Flags().Changed(flag) {
			maps.Copy(out, fields)
		}
	}
	return out
}

// ensureTeam creates a team unless the name is empty, or a team has or had it.
func ensureTeam(ctx context.Context, c *cli.Env, cl *client.Client, name string) error {
	if name == "" {
		return nil
	}
	isName := func(other string) bool { return crm.FoldText(other) == crm.FoldText(name) }
	for team, err := range cl.Records().List(ctx, "team", client.Query{}) {
		if err != nil || isName(team.Text(field.Name)) || slices.ContainsFunc(strings.Split(team.Text(field.FormerNames), "\n"), isName) {
			return err
		}
	}
	_, err := cl.Records().Create(ctx, "team", api.Fields{"name": name}, 0)
	if err == nil {
		c.Note("Created the team %q.", name)
	}
	return err
}

func userAdd(c *cli.Env) *cobra.Command {
	var user userFlags
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use: "add EMAIL", Short: "Add a user", Args: cli.WantArgs("EMAIL"),
		Long: `Add a user. A user without a role has no access. A site manager must pass their own
site, and only roles that head office has delegated to it.`,
		Example: `  tradepost user add ana@example.com --name "Ana Reis" --site lisbon --role sales --invite`,
	}
	invite := cmd.Flags().Bool("invite", false, "also create an invitation, and print its link instead of the user")
	user.register(c, cmd)
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		fields := user.changedFields(cmd)
		if fields["email"] = args[0]; user.name == "" {
			fields["name"] = args[0]
		}
		run := cli.RunEdit
		if *invite {
			run = addAndInvite
		}
		err := run(c, cmd, &wait, func(ctx context.Context, api *client.Client, w client.Wait) (client.EditResult, error) {
			if err := checkRolesExist(ctx, api, user.roles); err != nil {
				return client.EditResult{}, err
			}
			if err := ensureTeam(ctx, c, api, user.team); err != nil {
				return client.EditResult{}, err
			}
			return api.Records().Create(ctx, "user", fields, w)
		})
		if err == nil && len(user.roles) == 0 {
			c.Note("Warning: the user has no role, and so no access. Assign one on a master: tradepost user edit %s --role ROLE", args[0])
		}
		return err
	}
	return cmd
}

// addAndInvite is like cli.RunEdit for an edit that adds a user, but prints an invitation.
func addAndInvite(
	c *cli.Env, cmd *cobra.Command, wait *cli.WaitFlag,
	add func(context.Context, *client.Client, client.Wait) (client.EditResult, error),
) error {
	w, err := wait.Duration(c.Timeout)
	if err != nil {
		return err
	}
	cl, err := c.Client()
	if err != nil {
		return err
	}
	added, err := add(cmd.Context(), cl, w)
	if err != nil {
		return err
	}
	invitation, err := cl.Users().Invite(cmd.Context(), added.Item.ID, false, false)
	if err != nil {
		return fmt.Errorf("the user was added, but not invited; run `tradepost user invite`: %w", err)
	}
	c.Note("Added %s. Send them this link, which works once within 3 days:", added.Item.Text(field.Email))
	err = cli.PrintInvitation(c, cl, invitation)
	return cmp.Or(err, cli.CheckOutcomeReceived(w, added.Outcome))
}

func userList(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "list", Short: "List users and their roles", Args: cli.WantArgs(),
		Example: `  tradepost user list`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cl, err := c.Client()
			if err != nil {
				return err
			}
			var items []api.Record
			for record, err := range cl.Records().List(cmd.Context(), "user", client.Query{Sort: "email"}) {
				if err != nil {
					return err
				}
				items = append(items, record)
			}
			return c.Print(cli.NewListing(items), cli.RecordGrid(items, []string{"email", "name", "roles", "site", "team", "active"}).Render)
		}}
}

// findUser returns the user with the given email address.
func findUser(ctx context.Context, cl *client.Client, email string) (api.Record, error) {
	page, _, err := cl.Records().Page(ctx, "user", client.Query{Filter: "email == " + query.Literal(crm.TextValue(email))})
	if err != nil {
		return api.Record{}, err
	}
	if len(page.Items) == 0 {
		return api.Record{}, &crm.Error{Code: crm.CodeNotFound, Item: email, Message: "no such user; run `tradepost user list`"}
	}
	return page.Items[0], nil
}

func userEdit(c *cli.Env) *cobra.Command {
	var user userFlags
	var wait cli.WaitFlag
	var active bool
	var reassignTo string
	var except []string
	cmd := &cobra.Command{
		Use:               "edit EMAIL",
		Short:             "Edit or deactivate a user",
		Args:              cli.WantArgs("EMAIL"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteFieldValues("user", "email")),
		Long: `Edit or deactivate a user. Deactivating lists the user's open work, which colleagues can
then claim.

--reassign-to gives the open work to another user. Closed records, notes, calls and emails
keep their owner. If the user is deactivated, the other user also becomes their successor
in workflows, phone lines and scheduled reports. See docs/user-guide/assignment.md.`,
		Example: `  tradepost user edit ana@example.com --role sales,billing
  tradepost user edit ana@example.com --signin-sites porto,madrid
  tradepost user edit rui@example.com --active=false --reassign-to ana@example.com`,
	}
	user.register(c, cmd)
	cmd.Flags().BoolVar(&active, "active", true, "whether the user is active; an inactive user has no access")
	cmd.Flags().StringVar(&reassignTo, "reassign-to", "", "email address of the user who receives the open work")
	cmd.Flags().StringSliceVar(&except, "reassign-except", nil, "entities whose records --reassign-to leaves with the user")
	c.CompleteFlagFromNode(cmd, "reassign-to", cli.CompleteFieldValues("user", "email"))
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		fields := user.changedFields(cmd)
		if cmd.Flags().Changed("active") {
			fields["active"] = active
		}
		if len(fields) == 0 && reassignTo == "" {
			return cli.UsageError("user edit", "nothing to change; pass a flag such as --role sales or --active=false")
		}
		var r reassignment
		edit := func(ctx context.Context, api *client.Client, w client.Wait) (client.EditResult, error) {
			if err := checkRolesExist(ctx, api, user.roles); err != nil {
				return client.EditResult{}, err
			}
			record, err := findUser(ctx, api, args[0])
			if err != nil {
				return client.EditResult{}, err
			}
			if err := ensureTeam(ctx, c, api, user.team); err != nil {
				return client.EditResult{}, err
			}
			if !active {
				cli.NoteRecordDependents(ctx, c, api, "user", record.ID)
				noteUnsyncedSites(ctx, c, api, record)
			}
			if reassignTo != "" {
				return r.editUser(ctx, fields, w)
			}
			if !active {
				noteOpenWork(ctx, c, api, record)
			}
			return api.Records().Patch(ctx, "user", record.ID, record.ETag, fields, w)
		}
		if reassignTo == "" {
			return cli.RunEdit(c, cmd, &wait, edit)
		}
		r, err := planReassignment(cmd.Context(), c, args[0], reassignTo, except)
		if err == nil && len(fields) > 0 {
			err = cli.RunEdit(c, cmd, &wait, edit)
		} else if err == nil {
			_, err = r.editUser(cmd.Context(), nil, 0)
		}
		if err == nil {
			err = r.run(cmd.Context())
		}
		if err != nil || len(fields) > 0 {
			return err
		}
		return cli.PrintDone(c, "reassigned the open work of", args[0])
	}
	return cmd
}
