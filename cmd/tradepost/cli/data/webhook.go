package data

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
)

const eventsUsage = "events to send, such as account.created, account.* or *.*; none if only workflows call the webhook"

func webhookCommand(c *cli.Env) *cobra.Command {
	deliveries := listsQueuedJobs(c, namedWebhookCommand("deliveries", "List the deliveries of a webhook, latest first"),
		func(ctx context.Context, cl *client.Client, args []string, q client.JobQuery) (api.QueuedJobList, error) {
			return cl.Webhooks().Deliveries(ctx, args[0], q)
		})
	return cli.CommandGroup(&cobra.Command{Use: "webhook", Short: "Send changes to other systems",
		Long: "Send a signed HTTP request for each committed change. Run these commands against a master.",
		Example: `  tradepost channel webhook set billing --enabled=false   # disable it
  tradepost channel webhook set billing --enabled         # enable it again`},
		webhookSet(c), webhookList(c),
		webhookEdit(c, "rotate-secret", "Replace the secret, and sign with both for 24 hours", client.Webhooks.RotateSecret),
		deliveries, webhookReplay(c), webhookRemove(c))
}

func webhookSet(c *cli.Env) (cmd *cobra.Command) {
	var address string
	var events []string
	var enabled bool
	set := func(w client.Webhooks, ctx context.Context, name string) (api.Webhook, error) {
		change := api.WebhookChange{Events: events}
		if address != "" {
			change.URL = &address
		}
		if cmd.Flags().Changed("enabled") {
			change.Enabled = &enabled
		}
		hook, err := w.Update(ctx, name, change)
		if err == nil && address != "" {
			c.Note("updated the existing webhook %s, which keeps its secret", name)
		}
		if crm.CodeOf(err) != crm.CodeNotFound || address == "" {
			return hook, err
		}
		if !enabled {
			return hook, cli.UsageError("--enabled", "a new webhook is enabled; omit --events so that it sends nothing")
		}
		return w.Create(ctx, api.NewWebhook{Name: name, URL: address, Events: append([]string{}, events...)})
	}
	cmd = webhookEdit(c, "set", "Create a webhook and print its secret, or change the settings that you pass", set)
	cmd.Example += " --url https://example.com/hooks --events 'invoice.*'\n  tradepost channel webhook set billing --enabled=false"
	cmd.Flags().StringVar(&address, "url", "", "URL of the receiver; required for a new webhook")
	cmd.Flags().StringSliceVar(&events, "events", nil, eventsUsage)
	cmd.Flags().BoolVar(&enabled, "enabled", true, "whether events are sent; enabling also sends those that were missed")
	return cmd
}

func namedWebhookCommand(use, short string) *cobra.Command {
	return &cobra.Command{Use: use + " NAME", Short: short, Args: cli.WantArgs("NAME"), Example: "  tradepost channel webhook " + use + " billing"}
}

type webhookCall func(w client.Webhooks, ctx context.Context, name string) (api.Webhook, error)

func webhookEdit(c *cli.Env, use, short string, call webhookCall) *cobra.Command {
	cmd := namedWebhookCommand(use, short)
	cmd.RunE = cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) error {
		hook, err := call(cl.Webhooks(), ctx, args[0])
		if err != nil {
			return err
		}
		if hook.Warning != "" {
			c.Note("warning: %s", hook.Warning)
		}
		return c.Print(cli.NewDetail(hook), func(w io.Writer) {
			if writeWebhooks(w, hook); hook.Secret != "" {
				fmt.Fprintf(w, "secret, which is not shown again: %s\n", hook.Secret)
			}
		})
	})
	return cmd
}

func writeWebhooks(w io.Writer, hooks ...api.Webhook) {
	g := cli.NewGrid("name", "url", "events", "status")
	g.NoTruncate = true
	for _, h := range hooks {
		status := "enabled"
		if h.Disabled != "" {
			status = "disabled: " + h.Disabled
		}
		g.Add(h.Name, h.URL, strings.Join(h.Events, ", "), status)
	}
	g.Render(w)
}

func webhookList(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "list", Short: "List webhooks", Args: cli.WantArgs(), Example: "  tradepost channel webhook list",
		RunE: cli.WithClient(c, func(ctx context.Context, cl *client.Client, _ []string) error {
			hooks, err := cl.Webhooks().List(ctx)
			if err != nil {
				return err
			}
			status, err := cl.Jobs().QueueStatus(ctx)
			if err != nil {
				return err
			}
			return c.Print(cli.NewListing(hooks), func(w io.Writer) {
				writeWebhooks(w, hooks...)
				writeQueueStatus(w, status)
			})
		})}
}

func webhookReplay(c *cli.Env) *cobra.Command {
	var in api.WebhookReplay
	cmd := namedWebhookCommand("replay", "Send failed deliveries and delayed retries now")
	c.TimeFlag(cmd, &in.Since, "since", "only deliveries that ended since")
	cmd.Flags().BoolVar(&in.All, "all", false, "also send the deliveries that succeeded")
	cmd.RunE = cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) error {
		out, err := cl.Webhooks().Replay(ctx, args[0], in)
		if err != nil {
			return err
		}
		return c.Print(cli.NewDetail(out), func(w io.Writer) { fmt.Fprintf(w, "deliveries queued: %d\n", out.Queued) })
	})
	return cmd
}

func webhookRemove(c *cli.Env) *cobra.Command {
	cmd := namedWebhookCommand("remove", "Remove a webhook and its deliveries")
	cmd.RunE = cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) error {
		if err := c.Confirm("remove the webhook " + args[0] + " and its deliveries"); err != nil {
			return err
		}
		if err := cl.Webhooks().Remove(ctx, args[0]); err != nil {
			return err
		}
		return cli.PrintDone(c, "removed", "webhook "+args[0])
	})
	return cmd
}
