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
		Use: "debug", Short: "Collect what somebody needs to help with a node, without records or secrets",
		Long: `Write a tar.gz with the checks and settings of this machine, and with state, metrics
and profiles of the node. Only what is on an allow-list gets in: it has names of sites
and addresses of nodes, but no records, users, keys, tokens or logs. manifest.json
names each file, and what was withheld of it. What cannot be had is left out, so it
works while the node is down.`,
		Example: `  tradepost debug --config /etc/tradepost/tradepost.yaml --duration 1m`,
		Args:    cli.Want(),
	}
	sf.registerPlace(cmd)
	cmd.Flags().StringVar(&out, "out", "", "file to write (default: tradepost-debug-TIME.tar.gz)")
	cmd.Flags().DurationVar(&duration, "duration", 10*time.Second, "how long to profile the processor, between two scrapes of the metrics")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if duration <= 0 || duration > api.MaxProfile {
			return cli.Usage("--duration", "%s is not above 0s and at most %s", duration, api.MaxProfile)
		}
		s, err := settings(c, &sf, cmd.Flags())
		if err != nil {
			return err
		}
		c.Timeout += duration
		api, err := localClient(c, cmd, s)
		if err != nil {
			return err
		}
		if out == "" {
			out = "tradepost-debug-" + c.Now().UTC().Format("20060102-150405") + ".tar.gz"
		}
		c.Note("watching the node at %s for %s", c.Asked, duration)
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
			g.Add(f.Name, f.Bytes, "withheld: "+strings.Join(f.Withheld, ", "))
		default:
			g.Add(f.Name, f.Bytes, "")
		}
	}
	return c.Print(bundleText{cli.SchemaVersion, name, m}, func(w io.Writer) {
		g.Render(w)
		fmt.Fprintln(w, "written to", cli.Visible(name))
	})
}

// machineSources and nodeSources are the allow-list. Messages of errors are not on it: they may quote a record.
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
