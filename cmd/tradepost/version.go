package main

import (
	"fmt"
	"io"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// buildVersion returns the version set at link time, or else the module version that Go derived from the
// commit.
func buildVersion() string {
	if version != "" {
		return version
	}
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" {
		return info.Main.Version
	}
	return "unknown"
}

func versionCommand(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:     "version",
		Short:   "Print the version",
		Example: `  tradepost version -o json`,
		Hidden:  true,
		Args:    cli.WantArgs(),
		RunE: func(*cobra.Command, []string) error {
			v := cli.BuildInfo(c)
			return c.Print(v, func(w io.Writer) { fmt.Fprintln(w, formatVersion(v)) })
		},
	}
}

func formatVersion(v cli.VersionOutput) string {
	return fmt.Sprintf("tradepost %s (protocol %d, %s, %s)", v.Version, v.Protocol, v.Go, v.Platform)
}
