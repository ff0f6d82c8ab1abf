package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli/access"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli/agent"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli/cluster"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli/data"
)

// run executes one command line and returns the exit code.
func run(ctx context.Context, w *cli.World, args []string) int {
	c := &cli.Env{World: w, Version: programVersion()}
	root := rootCommand(c)
	root.SetArgs(args)
	root.SetIn(w.Stdin)
	root.SetOut(w.Stdout)
	root.SetErr(w.Stderr)
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil {
		return cli.ExitOK
	}
	c.Complain(cmd, err)
	return cli.ExitCode(err)
}

// rootCommand returns the whole command tree, grouped as --help shows it.
func rootCommand(c *cli.Env) *cobra.Command {
	root := c.Root()
	group := func(id, title string, commands []*cobra.Command) {
		root.AddGroup(&cobra.Group{ID: id, Title: title})
		for _, cmd := range commands {
			cmd.GroupID = id
			root.AddCommand(cmd)
		}
	}
	group("start", "Getting Started:", []*cobra.Command{agent.DevCommand(c), cli.ContextCommand(c)})
	root.SetCompletionCommandGroupID("start")
	root.SetHelpCommandGroupID("start") // without a group, it adds an empty section to --help
	group("data", "Data Commands:", data.Commands(c))
	group("access", "Access Control Commands:", access.Commands(c))
	group("cluster", "Cluster Management Commands:", cluster.Commands(c, agent.RaftRecoverCommand(c)))
	group("agent", "Server Commands:", agent.Commands(c))
	for _, nested := range []map[string][]*cobra.Command{data.Nested(c), access.Nested(c), agent.Nested(c)} {
		for _, parent := range root.Commands() {
			parent.AddCommand(nested[parent.Name()]...)
		}
	}
	root.AddCommand(versionCommand(c))
	root.Version = versionText(cli.BuildInfo(c))
	root.Flags().Bool("version", false, "print the version")
	root.SetVersionTemplate("{{.Version}}\n")
	return root
}
