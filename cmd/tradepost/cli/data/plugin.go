package data

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/app/plugin"
	"github.com/tradepost-crm/tradepost/app/plugin/gobuild"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
)

func pluginCommand(c *cli.Env) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{Use: "plugin", Short: "Write, install and run plug-ins",
		Long: `Write, install and run WebAssembly plug-ins. Run install, enable, disable and remove against a
master. Building a project needs Go 1.24 or later.`},
		pluginNew(c), pluginTest(c), pluginBuild(c), pluginInstall(c), pluginList(c),
		pluginSetEnabled(c, "enable", "Run a disabled plug-in again", true), pluginSetEnabled(c, "disable", "Stop running a plug-in", false),
		pluginRemove(c), pluginRun(c), pluginPanel(c))
}

// pluginSubcommand returns a command whose arguments are the words of use after the first.
func pluginSubcommand(use, short, exampleArgs string, run func(*cobra.Command, []string) error) *cobra.Command {
	words := strings.Fields(use)
	return &cobra.Command{Use: use, Short: short, Args: cli.WantArgs(words[1:]...), RunE: run,
		Example: "  tradepost plugin " + strings.TrimSpace(words[0]+" "+exampleArgs)}
}

func pluginNew(c *cli.Env) *cobra.Command {
	var example string
	cmd := pluginSubcommand("new DIR", "Create a Go project from an example", "discounts", func(_ *cobra.Command, args []string) error {
		if err := plugin.NewProject(args[0], example); err != nil {
			return err
		}
		return cli.PrintDone(c, "created", "project "+args[0])
	})
	cmd.Flags().StringVar(&example, "example", plugin.Examples[0], "example to start from: "+strings.Join(plugin.Examples, " or "))
	cli.CompleteFlagChoices(cmd, "example", plugin.Examples...)
	return cmd
}

func pluginBuild(c *cli.Env) *cobra.Command {
	return pluginSubcommand("build DIR", "Build a project into the package DIR/NAME.zip", "discounts", func(cmd *cobra.Command, args []string) error {
		name, pkg, err := gobuild.Build(cmd.Context(), args[0], c.Stderr)
		if err != nil {
			return err
		}
		file := filepath.Join(args[0], name+".zip")
		if err := c.WriteFile(file, pkg, 0o644); err != nil {
			return cli.LocalError("write package", file, err)
		}
		return cli.PrintDone(c, "built", file)
	})
}

func isDirectory(c *cli.Env, path string) bool {
	f, err := c.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	info, err := f.Stat()
	return err == nil && info.IsDir()
}

// loadPackage builds a project directory, or reads a package file.
func loadPackage(ctx context.Context, c *cli.Env, path string) ([]byte, error) {
	if !isDirectory(c, path) {
		return cli.ReadInput(c, path, plugin.MaxPackage)
	}
	_, pkg, err := gobuild.Build(ctx, path, c.Stderr)
	return pkg, err
}

func pluginInstall(c *cli.Env) *cobra.Command {
	var dryRun bool
	const short = "Install or upgrade a plug-in from a project or a package"
	cmd := pluginSubcommand("install PATH", short, "discounts", func(cmd *cobra.Command, args []string) error {
		cl, err := c.Client()
		if err != nil {
			return err
		}
		pkg, err := loadPackage(cmd.Context(), c, args[0])
		if err != nil {
			return err
		}
		p, err := cl.Plugins().Install(cmd.Context(), bytes.NewReader(pkg), dryRun)
		if err != nil {
			return err
		}
		if dryRun {
			c.Note("dry run: nothing was installed")
		}
		fields, err := plugin.FieldsOf(pkg)
		if err != nil {
			return err
		}
		return printPlugin(c, p, fields...)
	})
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only validate the package and show its fields and permissions")
	return cmd
}

func writePlugins(w io.Writer, plugins ...api.Plugin) {
	g := cli.NewGrid("name", "version", "status", "engine", "last error")
	g.NoTruncate = true
	for _, p := range plugins {
		status := "disabled"
		if p.Enabled {
			status = "enabled"
		}
		g.Add(p.Name, p.Version, status, p.Engine, p.LastError)
	}
	g.Render(w)
}

func printPlugin(c *cli.Env, p api.Plugin, fields ...string) error {
	list := func(names ...string) string { return cmp.Or(strings.Join(names, ", "), "none") }
	g := cli.NewGrid("kind", "entity", "details")
	g.NoTruncate = true
	for _, field := range fields {
		entity, name, _ := strings.Cut(field, ".")
		g.Add("field", entity, name)
	}
	for _, entity := range slices.Sorted(maps.Keys(p.Permissions)) {
		may := p.Permissions[entity]
		g.Add("permission", entity, fmt.Sprintf("read: %s; write: %s; create: %t", list(slices.Concat(may.Read, may.Write)...), list(may.Write...), may.Create))
	}
	for _, h := range p.Hooks {
		g.Add("hook", h.Entity, list(h.Events...))
	}
	for _, f := range p.Actions {
		g.Add("action", f.Entity, f.Name+": "+f.Label)
	}
	for _, f := range p.Panels {
		g.Add("panel", f.Entity, f.Name+": "+f.Label)
	}
	return c.Print(cli.NewDetail(p), func(w io.Writer) {
		writePlugins(w, p)
		fmt.Fprintln(w)
		g.Render(w)
	})
}

func pluginList(c *cli.Env) *cobra.Command {
	run := cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) error {
		plugins, err := cl.Plugins().List(ctx)
		if len(args) == 0 {
			return printUnless(err, c, cli.NewListing(plugins), func(w io.Writer) { writePlugins(w, plugins...) })
		}
		if i := slices.IndexFunc(plugins, func(p api.Plugin) bool { return p.Name == args[0] }); i >= 0 {
			return printPlugin(c, plugins[i])
		}
		return cmp.Or(err, error(&crm.Error{Code: crm.CodeNotFound, Item: args[0], Message: "no such plug-in; run `tradepost plugin list`"}))
	})
	const short = "List a node's plug-ins, or the permissions, hooks, actions and panels of one"
	return pluginSubcommand("list [NAME]", short, "discounts", run)
}

func pluginSetEnabled(c *cli.Env, verb, short string, enabled bool) *cobra.Command {
	return pluginSubcommand(verb+" NAME", short, "discounts", cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) error {
		if _, err := cl.Plugins().SetEnabled(ctx, args[0], enabled); err != nil {
			return err
		}
		return cli.PrintDone(c, verb+"d", "plug-in "+args[0])
	}))
}

func pluginRemove(c *cli.Env) *cobra.Command {
	run := cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) error {
		if err := c.Confirm("remove the plug-in " + args[0]); err != nil {
			return err
		}
		if err := cl.Plugins().Remove(ctx, args[0]); err != nil {
			return err
		}
		return cli.PrintDone(c, "removed", "plug-in "+args[0])
	})
	return pluginSubcommand("remove NAME", "Remove a plug-in and keep its data", "discounts", run)
}

const pluginExampleRecord = " order 01890f3e-7c5a-7d2b-8e4f-0123456789ab"

func pluginRun(c *cli.Env) *cobra.Command {
	var wait cli.WaitFlag
	run := func(cmd *cobra.Command, args []string) error {
		return cli.RunEdit(c, cmd, &wait, func(ctx context.Context, cl *client.Client, w client.Wait) (client.EditResult, error) {
			return cl.Plugins().RunAction(ctx, args[0], args[1], args[2], args[3], w)
		})
	}
	const example = "discounts apply" + pluginExampleRecord
	cmd := pluginSubcommand("run NAME ACTION ENTITY ID", "Run a plug-in's action on a record", example, run)
	wait.Register(cmd)
	return cmd
}

func pluginPanel(c *cli.Env) *cobra.Command {
	run := cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) error {
		rows, err := cl.Plugins().Panel(ctx, args[0], args[1], args[2], args[3])
		if err != nil {
			return err
		}
		g := cli.NewGrid("label", "value")
		for _, row := range rows {
			g.Add(row.Label, row.Value)
		}
		return c.Print(cli.NewListing(rows), func(w io.Writer) { g.Render(w) })
	})
	const example = "discounts next-tier" + pluginExampleRecord
	return pluginSubcommand("panel NAME PANEL ENTITY ID", "Show a plug-in's panel for a record", example, run)
}
