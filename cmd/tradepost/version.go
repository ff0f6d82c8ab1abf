package main

import (
	"fmt"
	"io"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// programVersion names this build: as it was told, or else by the commit that Go
// found the sources at.
func programVersion() string {
	if version != "" {
		return version
	}
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" {
		return info.Main.Version
	}
	return "unknown"
}

func versionCommand(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "version", Short: "Print the version of this program", Args: cli.Want(), RunE: func(*cobra.Command, []string) error {
		v := cli.BuildInfo(c)
		return c.Print(v, func(w io.Writer) {
			fmt.Fprintf(w, "tradepost %s (protocol %d, %s, %s)\n", v.Version, v.Protocol, v.Go, v.Platform)
		})
	}}
}
