package channel

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func phoneCommand(c *cli.Env) *cobra.Command {
	list := &cobra.Command{Use: "list", Short: "List phone lines", Args: cli.WantArgs(), Example: "  tradepost channel phone list",
		RunE: cli.WithClient(c, func(ctx context.Context, cl *client.Client, _ []string) error {
			lines, err := cl.Phone().Lines(ctx)
			if err != nil {
				return err
			}
			return c.Print(cli.NewListing(lines), func(w io.Writer) { writePhoneLines(w, lines...) })
		})}
	remove := &cobra.Command{
		Use:     "remove NAME",
		Short:   "Remove a phone line and keep its calls",
		Args:    cli.WantArgs("NAME"),
		Example: "  tradepost channel phone remove sales",
		RunE: cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) error {
			err := cl.Phone().RemoveLine(ctx, args[0])
			if err == nil {
				c.Note("removed phone line %s", args[0])
			}
			return err
		})}
	call := &cobra.Command{
		Use:     "call NUMBER",
		Short:   "Ring your phone and connect it to a number",
		Args:    cli.WantArgs("NUMBER"),
		Example: "  tradepost channel phone call +351211234567",
		RunE: cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) error {
			call, err := cl.Phone().Dial(ctx, args[0])
			if err != nil {
				return err
			}
			return c.Print(cli.NewDetail(call), func(w io.Writer) { fmt.Fprintf(w, "calling %s, logged as activity %s\n", call.Number, call.Activity) })
		})}
	return cli.CommandGroup(&cobra.Command{Use: "phone", Short: "Connect a phone system and start calls"}, phoneSet(c), list, remove, call)
}

func phoneSet(c *cli.Env) *cobra.Command {
	line := api.PhoneLine{PhoneSettings: api.PhoneSettings{Provider: "generic"}}
	cmd := &cobra.Command{Use: "set NAME", Short: "Create or change a phone line", Args: cli.WantArgs("NAME"),
		Long:    "Create a phone line, or change the settings that you pass. Run this command against a master.",
		Example: "  tradepost channel phone set sales --branch lisbon --agents ana@example.com,rui@example.com"}
	settings := []struct {
		value       *string
		flag, usage string
	}{
		{&line.Provider, "provider", "generic or twilio"},
		{&line.Site, "branch", "site that receives the line's events; by default, only the masters do"},
		{&line.Number, "number", "caller ID of outbound calls"},
		{&line.Queue, "queue", "ID of the queue for the tasks of missed calls"},
		{&line.DialURL, "dial-url", "URL at which the provider starts calls"},
		{&line.PublicURL, "public-url", "address at which Twilio reaches the node (default: its URL)"},
		{&line.AccountSID, "account-sid", "Twilio account that starts calls"},
	}
	for _, s := range settings {
		cmd.Flags().String(s.flag, *s.value, s.usage)
	}
	agents := cmd.Flags().StringSlice("agents", nil, "email addresses of the users who answer")
	secretFile := cmd.Flags().String("secret-file", "", "file with the signing secret or Twilio auth token, or - for standard input")
	cmd.RunE = cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) error {
		lines, err := cl.Phone().Lines(ctx)
		if err != nil {
			return err
		}
		line.Name = args[0]
		if i := slices.IndexFunc(lines, func(l api.PhoneLine) bool { return l.Name == line.Name }); i >= 0 {
			line = lines[i]
		}
		for _, s := range settings {
			if f := cmd.Flag(s.flag); f.Changed {
				*s.value = f.Value.String()
			}
		}
		if *agents != nil {
			line.Agents = *agents
		}
		if *secretFile != "" {
			secret, err := cli.ReadInput(c, *secretFile, maxInputBytes)
			if err != nil {
				return err
			}
			line.Secret = strings.TrimSpace(string(secret))
		}
		if line, err = cl.Phone().SaveLine(ctx, line); err != nil {
			return err
		}
		return c.Print(cli.NewDetail(line), func(w io.Writer) {
			if writePhoneLines(w, line); line.Secret != "" {
				fmt.Fprintf(w, "secret, which is not shown again: %s\n", line.Secret)
			}
		})
	})
	return cmd
}

func writePhoneLines(w io.Writer, lines ...api.PhoneLine) {
	g := cli.NewGrid("name", "provider", "branch", "webhook", "agents")
	g.NoTruncate = true
	for _, l := range lines {
		g.Add(l.Name, l.Provider, l.Site, l.PublicURL+"/phone/"+l.Name, strings.Join(l.Agents, ", "))
	}
	g.Render(w)
}
