package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli/access"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli/agent"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli/analyze"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli/channel"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli/cluster"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli/data"
)

// run executes one command line and returns the exit code.
func run(ctx context.Context, process *cli.Process, args []string) int {
	c := &cli.Env{Process: process, Version: buildVersion()}
	root := rootCommand(c, args...)
	root.SetArgs(args)
	root.SetIn(process.Stdin)
	root.SetOut(process.Stdout)
	root.SetErr(process.Stderr)
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil {
		return cli.ExitOK
	}
	c.PrintError(cmd, err)
	return cli.ExitCode(err)
}

// rootCommand returns the whole command tree, grouped as --help shows it. If args name a data command, which
// scripts call in loops, it omits the later groups to start faster.
func rootCommand(c *cli.Env, args ...string) *cobra.Command {
	root := c.Root()
	addGroup := func(id, title string, commands []*cobra.Command) {
		root.AddGroup(&cobra.Group{ID: id, Title: title})
		for _, cmd := range commands {
			cmd.GroupID = id
			root.AddCommand(cmd)
		}
	}
	addGroup("start", "Getting Started:", []*cobra.Command{agent.DevCommand(c), cli.ContextCommand(c), versionCommand(c)})
	root.SetCompletionCommandGroupID("start")
	root.SetHelpCommandGroupID("start") // otherwise the hidden help command adds an empty section to --help
	addGroup("data", "Data Commands:", append(data.Commands(c), analyze.Command(c), channel.Command(c)))
	if cmd, _, err := root.Find(args); err == nil && !cli.IsGroup(cmd) {
		return root
	}
	addGroup("access", "Access Control Commands:", access.Commands(c))
	addGroup("cluster", "Cluster Management Commands:", cluster.Commands(c, agent.RaftRecoverCommand(c)))
	addGroup("agent", "Server Commands:", agent.Commands(c))
	for _, nested := range []map[string][]*cobra.Command{data.Nested(c), access.Nested(c), agent.Nested(c)} {
		for _, parent := range root.Commands() {
			parent.AddCommand(nested[parent.Name()]...)
		}
	}
	root.Version = formatVersion(cli.BuildInfo(c))
	root.Flags().Bool("version", false, "print the version")
	root.SetVersionTemplate("{{.Version}}\n")
	return root
}
