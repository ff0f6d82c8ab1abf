package agent

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/debugbundle"
	"github.com/tradepost-crm/tradepost/server/preflight"
)

type bundleText struct {
	SchemaVersion int    `json:"schema_version"`
	File          string `json:"file"`
	debugbundle.Manifest
}

func debugCommand(c *cli.Env) *cobra.Command {
	var sf settingsFlags
	var out string
	var duration time.Duration
	cmd := &cobra.Command{
		Use:   "debug",
		Short: "Create a debug bundle for troubleshooting",
		Long: `Write a tar.gz archive with this machine's preflight checks and configuration, and the
node's status, metrics and profiles.

Only allowlisted data is included. The bundle contains site names and node addresses,
but no records, users, keys, tokens or logs. manifest.json lists each file and the
fields redacted from it. Unavailable data is skipped, so the command also works while
the node is down.`,
		Example: `  tradepost operator debug --config /etc/tradepost/tradepost.yaml --duration 1m`,
		Args:    cli.Want(),
	}
	sf.registerPlace(cmd)
	cmd.Flags().StringVar(&out, "out", "", "output file (default: tradepost-debug-TIME.tar.gz)")
	cmd.Flags().DurationVar(&duration, "duration", 10*time.Second, "length of the CPU profile; metrics are collected before and after it")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if duration <= 0 || duration > api.MaxProfile {
			return cli.Usage("--duration", "invalid duration %s: must be greater than 0s and at most %s", duration, api.MaxProfile)
		}
		s, err := settings(c, &sf, cmd.Flags())
		if err != nil {
			return err
		}
		c.Timeout += duration
		api, err := c.LocalClient(s)
		if err != nil {
			return err
		}
		if out == "" {
			out = "tradepost-debug-" + c.Now().UTC().Format("20060102-150405") + ".tar.gz"
		}
		c.Note("Collecting data from %s for %s.", c.Asked, duration)
		return writeBundle(cmd.Context(), c, out, append(machineSources(c, s), nodeSources(api, duration)...))
	}
	return cmd
}

func writeBundle(ctx context.Context, c *cli.Env, name string, sources []debugbundle.Source) error {
	f, err := c.Create(name)
	if err != nil {
		return cli.Failed("write bundle", name, err)
	}
	m, err := debugbundle.Write(ctx, f, c.Now(), sources)
	if err := errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, c.Remove(name))
	}
	g := cli.Columns("file", "bytes", "note")
	g.Right, g.Whole = []int{1}, true
	for _, f := range m.Files {
		switch {
		case f.Missing != "":
			g.Add(f.Name, "", "missing: "+f.Missing)
		case f.Withheld != nil:
			g.Add(f.Name, f.Bytes, "redacted: "+strings.Join(f.Withheld, ", "))
		default:
			g.Add(f.Name, f.Bytes, "")
		}
	}
	return c.Print(bundleText{cli.SchemaVersion, name, m}, func(w io.Writer) {
		g.Render(w)
		fmt.Fprintln(w, "Wrote", cli.Visible(name))
	})
}

// machineSources and nodeSources define the allowlist. Error messages are excluded because they may quote
// record data.
func machineSources(c *cli.Env, s config.Settings) []debugbundle.Source {
	return []debugbundle.Source{
		debugbundle.Document("machine/version.json", "version go platform", func(context.Context) (cli.VersionText, error) { return cli.BuildInfo(c), nil }),
		debugbundle.Document("machine/settings.json", "dir listen.* advertise.* masters preset raft_log city country log_level log_format *.every sign_in.idle sign_in.most", func(context.Context) (map[string]any, error) {
			values := map[string]any{}
			for _, x := range s.List() {
				values[x.Key] = x.Value()
			}
			return values, nil
		}),
		debugbundle.Document("machine/checks.json", "check grade found remedy", func(ctx context.Context) ([]preflight.Finding, error) { return machine(c, s).Examine(ctx), nil }),
	}
}

func nodeSources(cl *client.Client, duration time.Duration) []debugbundle.Source {
	profile := func(kind string) debugbundle.Source {
		return debugbundle.Verbatim("node/"+kind+".pprof", func(ctx context.Context) ([]byte, error) { return cl.Profile(ctx, kind, duration) })
	}
	return []debugbundle.Source{
		debugbundle.Document("node/status.json", "role site city cluster version gossip_key as_of backup_at raft.* master candidates.address relay.address code lease.state outbox.oldest suspect_since",
			func(ctx context.Context) (s api.Status, err error) {
				err = cl.Status(ctx, &s)
				return s, err
			}),
		debugbundle.Document("node/nodes.json", "id site role status city *_address state since frozen_since thawed program services.* vitals.version vitals.above vitals.trouble vitals.oldest_unsent vitals.lease vitals.certificate_ends", cl.Nodes),
		debugbundle.Document("node/raft.json", "id address suffrage", cl.Peers),
		debugbundle.Document("node/autopilot.json", "contact_limit policy.* servers.*", cl.Autopilot),
		debugbundle.Document("node/upgrade.json", "nodes.site nodes.program", cl.Upgrade),
		debugbundle.Document("node/gossip.json", "members.* keys.id keys.state keys.from", cl.Gossip),
		debugbundle.Document("node/certificates.json", "kind site serial ends", cl.Certificates),
		profile("goroutine"), profile("heap"),
		debugbundle.Verbatim("node/metrics-before.txt", cl.Scrape), profile("cpu"), debugbundle.Verbatim("node/metrics-after.txt", cl.Scrape),
	}
}
