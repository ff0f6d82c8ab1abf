package cli

import (
	"cmp"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/contexts"
)

// ContextCommand returns the "tradepost context" command and its subcommands.
func ContextCommand(c *Env) *cobra.Command {
	return CommandGroup(&cobra.Command{
		Use: "context", Short: "Manage saved connections to nodes",
		Long: `Save connections to nodes and switch between them. A context is a name for an address
and a token file. Commands use the current context unless a flag or an environment
variable selects another node. A context's token is never sent to a different --addr.

Contexts are stored in tradepost/contexts.yaml in your configuration directory, or in
the file that TRADEPOST_CONTEXTS_FILE names.`,
	}, contextList(c), contextAdd(c), contextUse(c), contextRemove(c))
}

type contextRow struct {
	contexts.Context
	Current bool `json:"current"`
}

func contextList(c *Env) *cobra.Command {
	return &cobra.Command{Use: "list", Short: "List the saved contexts", Args: WantArgs(),
		Example: `  tradepost context list`,
		RunE: func(*cobra.Command, []string) error {
			f, err := contexts.Load(c.ContextsFile())
			if err != nil {
				return err
			}
			var rows []contextRow
			g := NewGrid("current", "name", "address", "token file", "CA file")
			g.NoTruncate = true
			for _, x := range f.Contexts {
				rows = append(rows, contextRow{x, x.Name == f.Current})
				g.Add(map[bool]string{true: "*"}[x.Name == f.Current], x.Name, x.Addr, x.TokenFile, x.CAFile)
			}
			return c.Print(NewListing(rows), g.Render)
		}}
}

func contextAdd(c *Env) *cobra.Command {
	cmd := &cobra.Command{
		Use: "add NAME --addr URL", Short: "Save an address and a token file as a context", Args: WantArgs("NAME"),
		Long: `Save the values of --addr, --token-file and --ca-file as a context. Only the paths of the
files are stored. The current context changes only with --use.

Nodes on a private network need --ca-file: download /web-ca.crt from a master.`,
		Example: `  tradepost context add lisbon --addr https://lisbon.example.com --token-file lisbon.token --use
  tradepost context add porto --addr https://porto.crm.internal --token-file porto.token --ca-file web-ca.crt`,
	}
	use := cmd.Flags().Bool("use", false, "also make it the current context")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !cmd.Flags().Changed("addr") {
			return UsageError("--addr", "specify the address of the node, such as --addr https://crm.example.com")
		}
		newContext := contexts.Context{Name: args[0], Addr: c.Addr, CAFile: c.CAFile}
		if c.CAFile != "" {
			if _, err := caTransport(c.ReadFile, c.CAFile); err != nil {
				return err
			}
		}
		if cmd.Flags().Changed("token-file") { // ignore TRADEPOST_TOKEN_FILE, which may be for another node
			newContext.TokenFile = c.TokenFile
		}
		if _, err := c.readToken(target{tokenFile: newContext.TokenFile}, c.ReadFile); err != nil {
			return err
		}
		path := c.ContextsFile()
		f, err := contexts.Load(path)
		if err != nil {
			return err
		}
		if _, err := f.Get(newContext.Name); err == nil {
			const message = "the context already exists; choose another name, or run `tradepost context remove` first"
			return &crm.Error{Code: crm.CodeExists, Item: newContext.Name, Message: message}
		}
		if err := contexts.Add(path, newContext); err != nil {
			return err
		}
		if *use {
			if err := useContext(c, newContext.Name); err != nil {
				return err
			}
		}
		return PrintDone(c, "added context", newContext.Name)
	}
	return cmd
}

func contextUse(c *Env) *cobra.Command {
	return &cobra.Command{
		Use: "use NAME", Short: "Set the current context", Args: WantArgs("NAME"), ValidArgsFunction: c.completeContexts,
		Example: `  tradepost context use lisbon`,
		RunE: func(_ *cobra.Command, args []string) error {
			if err := useContext(c, args[0]); err != nil {
				return err
			}
			return PrintDone(c, "switched to context", args[0])
		},
	}
}

// useContext sets the current context, and warns if the environment overrides it.
func useContext(c *Env, name string) error {
	if err := contexts.Use(c.ContextsFile(), name); err != nil {
		return err
	}
	override := ""
	for _, variable := range []string{"TRADEPOST_ADDR", "TRADEPOST_CONTEXT", "TRADEPOST_TOKEN_FILE"} {
		if value, _ := c.LookupEnv(variable); value != "" {
			override = cmp.Or(override, variable)
		}
	}
	if override = cmp.Or(override, c.LocalNodeVariable()); override != "" {
		c.Note("%s is set and takes precedence over the current context; unset it to use the context", override)
	}
	return nil
}

func contextRemove(c *Env) *cobra.Command {
	return &cobra.Command{
		Use: "remove NAME", Short: "Remove a context, but keep its token file", Args: WantArgs("NAME"), ValidArgsFunction: c.completeContexts,
		Example: `  tradepost context remove lisbon`,
		RunE: func(_ *cobra.Command, args []string) error {
			if err := contexts.Remove(c.ContextsFile(), args[0]); err != nil {
				return err
			}
			return PrintDone(c, "removed context", args[0])
		},
	}
}

func (c *Env) completeContexts(*cobra.Command, []string, string) (names []string, _ cobra.ShellCompDirective) {
	f, _ := contexts.Load(c.ContextsFile()) // completion reports no errors
	for _, x := range f.Contexts {
		names = append(names, x.Name)
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}
