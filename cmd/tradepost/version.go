package main

import (
	"cmp"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// buildVersion returns the version set at link time, or else marks the build as a development build.
func buildVersion() string { return cmp.Or(version, api.Version+"-dev") }

func versionCommand(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:     "version",
		Short:   "Print the version",
		Example: `  tradepost version -o json`,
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
