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

type debugBundleOutput struct {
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
		Example: `  tradepost operator debug --duration 1m`,
		Args:    cli.WantArgs(),
	}
	sf.registerConfigAndDir(cmd)
	cmd.Flags().StringVar(&out, "out", "", "output file (default: tradepost-debug-TIME.tar.gz)")
	cmd.Flags().DurationVar(&duration, "duration", 10*time.Second, "length of the CPU profile; metrics are collected before and after it")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if duration <= 0 || duration > api.MaxProfileDuration {
			return cli.UsageError("--duration", "invalid duration %s: must be greater than 0s and at most %s", duration, api.MaxProfileDuration)
		}
		s, err := loadUsableSettings(c, &sf, cmd.Flags())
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
		c.Note("Collecting data from %s for %s.", c.SelectedURL, duration)
		return writeDebugBundle(cmd.Context(), c, out, append(machineSources(c, s), nodeSources(api, duration)...))
	}
	return cmd
}

func writeDebugBundle(ctx context.Context, c *cli.Env, name string, sources []debugbundle.Source) error {
	f, err := c.Create(name)
	if err != nil {
		return cli.LocalError("write bundle", name, err)
	}
	m, err := debugbundle.Write(ctx, f, c.Now(), sources)
	if err := errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, c.Remove(name))
	}
	g := cli.NewGrid("file", "bytes", "note")
	g.RightAligned, g.NoTruncate = []int{1}, true
	for _, f := range m.Files {
		switch {
		case f.ErrorCode != "":
			g.Add(f.Name, "", "missing: "+f.ErrorCode)
		case f.Redacted != nil:
			g.Add(f.Name, f.Bytes, "redacted: "+strings.Join(f.Redacted, ", "))
		default:
			g.Add(f.Name, f.Bytes, "")
		}
	}
	return c.Print(debugBundleOutput{cli.SchemaVersion, name, m}, func(w io.Writer) {
		g.Render(w)
		fmt.Fprintln(w, "Wrote", cli.Sanitize(name))
	})
}

func machineSources(c *cli.Env, s config.Settings) []debugbundle.Source {
	return []debugbundle.Source{
		debugbundle.Document("machine/version.json", func(context.Context) (cli.VersionOutput, error) { return cli.BuildInfo(c), nil }),
		debugbundle.Document("machine/settings.json", func(context.Context) (map[string]any, error) {
			values := map[string]any{}
			for _, x := range s.List() {
				values[x.Key] = x.Value()
			}
			return values, nil
		}),
		debugbundle.Document("machine/checks.json", func(ctx context.Context) ([]preflight.Finding, error) { return preflightMachine(c, s).Check(ctx), nil }),
	}
}

func nodeSources(cl *client.Client, duration time.Duration) []debugbundle.Source {
	profile := func(kind string) debugbundle.Source {
		return debugbundle.Verbatim("node/"+kind+".pprof", func(ctx context.Context) ([]byte, error) { return cl.Diagnostics().Profile(ctx, kind, duration) })
	}
	return []debugbundle.Source{
		debugbundle.Document("node/status.json",
			func(ctx context.Context) (s api.Status, err error) {
				err = cl.Diagnostics().Status(ctx, &s)
				return s, err
			}),
		debugbundle.Document("node/nodes.json", cl.Nodes().List),
		debugbundle.Document("node/raft.json", cl.Raft().Peers),
		debugbundle.Document("node/autopilot.json", cl.Raft().Autopilot),
		debugbundle.Document("node/upgrade.json", cl.Upgrades().Status),
		debugbundle.Document("node/gossip.json", cl.Gossip().Status),
		debugbundle.Document("node/certificates.json", cl.Certificates().List),
		profile("goroutine"), profile("heap"),
		debugbundle.Verbatim("node/metrics-before.txt", cl.Diagnostics().Metrics), profile("cpu"),
		debugbundle.Verbatim("node/metrics-after.txt", cl.Diagnostics().Metrics),
	}
}
