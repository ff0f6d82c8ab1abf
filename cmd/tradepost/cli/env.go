// Package cli holds what all commands share: the environment ([Env]), the global flags, output
// formats, shell completion and exit codes. The commands are in its subpackages.
//
// A command reaches streams, environment variables and files only through [Process], so tests run
// it in memory. Data goes to standard output, and messages for people go to standard error.
package cli

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/fleet/nodeurl"
)

// discoveryTTL is how long commands reuse the cached list of nodes.
const discoveryTTL = time.Minute

// newFailover returns the settings that let record commands switch to another node if the one at addr is
// unavailable.
func newFailover(c *Env, addr, token string) *client.Failover {
	f := &client.Failover{Sticky: true, Tokens: c.otherTokens, WaitTimeout: c.Timeout, Refresh: discoveryTTL, Now: c.Now, OnSwitch: func(url string) {
		if url != addr {
			c.Note("%s is unavailable; using %s instead", addr, url)
		}
	}}
	cache, _ := c.LookupEnv("XDG_CACHE_HOME")
	if home, _ := c.LookupEnv("HOME"); cache == "" && home != "" {
		cache = filepath.Join(home, ".cache")
	}
	if cache != "" {
		f.File = filepath.Join(cache, "tradepost", fmt.Sprintf("nodes-%.8x.json", sha256.Sum256([]byte(addr+" "+token))))
	}
	return f
}

// splitTokens parses a token file. otherTokens holds the tokens for other nodes by URL, from lines of the
// form "URL TOKEN". mainToken is the remaining text, which is the token for the selected node.
func splitTokens(text string) (mainToken string, otherTokens map[string]string) {
	otherTokens = map[string]string{}
	for line := range strings.Lines(text) {
		if words := strings.Fields(line); len(words) == 2 && nodeurl.Check(words[0]) == nil {
			otherTokens[words[0]] = words[1]
		} else {
			mainToken += line
		}
	}
	return strings.TrimSpace(mainToken), otherTokens
}

// WithTimeout applies --timeout to work that is not a single request.
func WithTimeout(ctx context.Context, c *Env) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, c.Timeout)
}

// ReadInput reads up to limit bytes from a file, or from standard input if name is "" or "-". Longer input
// is an error.
func ReadInput(c *Env, name string, limit int64) ([]byte, error) {
	var r io.Reader = c.Stdin
	if name != "" && name != "-" {
		f, err := c.Open(name)
		if err != nil {
			return nil, LocalError("read", name, err)
		}
		defer f.Close()
		r = f
	}
	b, err := io.ReadAll(io.LimitReader(r, limit+1))
	if err != nil {
		return nil, LocalError("read", name, err)
	}
	if int64(len(b)) > limit {
		return nil, UsageError(name, "the input is larger than %d bytes", limit)
	}
	return b, nil
}

// WithClient returns a RunE function that calls do with a client for the selected node.
func WithClient(c *Env, do func(ctx context.Context, api *client.Client, args []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		api, err := c.Client()
		if err != nil {
			return err
		}
		return do(cmd.Context(), api, args)
	}
}

// Env is the environment of one command line: the process and the values of the global flags.
type Env struct {
	*Process
	Version string // version of this binary

	Format      string // table, json or yaml
	Addr        string
	TokenFile   string
	CAFile      string
	Context     string // name of a saved context; "" means the current context
	HostConfig  string // --config of the commands that manage a host
	Zone        string // IANA name; see [Env.TimeZone]
	Timeout     time.Duration
	NoInput     bool
	Yes         bool
	SelectedURL string // base URL of the node that Client selected; "" until Client is called

	otherTokens map[string]string // tokens for other nodes from the token file, by node URL
	zone        *time.Location    // of Zone; nil if that is ""
	timeFlags   []func() error    // see TimeFlag
}

// Root returns the top-level command with the global flags and no subcommands.
func (c *Env) Root() *cobra.Command {
	root := &cobra.Command{
		Use:   "tradepost",
		Short: "A CRM with a replica in every branch office",
		Long: `Tradepost is a CRM with a replica in every branch office.

Run "tradepost dev" to start a demo cluster on this machine.

Most commands send requests to a node. Its address and token come from, in order:
  1. the flags --addr, --token-file and --context
  2. TRADEPOST_ADDR, TRADEPOST_TOKEN_FILE and TRADEPOST_CONTEXT
  3. the local node specified by TRADEPOST_CONFIG or TRADEPOST_DIR
  4. the current context (see "tradepost context")
  5. the node in ./tradepost-data or /var/lib/tradepost, or http://127.0.0.1:8400

A NODE argument is a node number, a site name or a host name.

Exit codes: 0 success, 1 failure, 2 needs review (only with --detailed-exitcode),
64 usage error, 69 node or quorum unavailable, 75 timeout, 77 permission denied.`,
		SilenceErrors: true, SilenceUsage: true,
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error {
			// cobra validates these later too, but its error would be reported as an internal error.
			if err := cmp.Or(cmd.ValidateRequiredFlags(), cmd.ValidateFlagGroups()); err != nil {
				return UsageError("", "%s", err)
			}
			return c.resolveGlobals(cmd)
		},
	}
	CommandGroup(root)
	root.CompletionOptions.SetDefaultShellCompDirective(cobra.ShellCompDirectiveNoFileComp)
	root.SetFlagErrorFunc(flagError)
	root.SetHelpCommand(&cobra.Command{Hidden: true})
	c.registerGlobalFlags(root.PersistentFlags())
	CompleteFlagChoices(root, "output", FormatTable, FormatJSON, FormatYAML)
	if err := root.RegisterFlagCompletionFunc("context", c.completeContexts); err != nil {
		panic(err) // the flag does not exist
	}
	return root
}

func (c *Env) registerGlobalFlags(f *pflag.FlagSet) {
	f.StringVarP(&c.Format, "output", "o", FormatTable, "output format: table, json or yaml")
	f.StringVar(&c.Addr, "addr", "", "HTTP address of the node (default: from the context or the local node)")
	f.StringVar(&c.TokenFile, "token-file", "", "file with the API token (default: from the context or the local node)")
	f.StringVar(&c.CAFile, "ca-file", "", "PEM file with a CA to trust besides the system's (default: from the context or the local node)")
	f.StringVar(&c.Context, "context", "", "context to use instead of the current one")
	f.StringVar(&c.Zone, "zone", "", "time zone for dates, such as Europe/Oslo (default: this machine's; if that is UTC, the user's)")
	f.DurationVar(&c.Timeout, "timeout", 30*time.Second, "how long to wait for a response")
	f.BoolVar(&c.NoInput, "no-input", false, "never prompt for input")
	f.BoolVar(&c.Yes, "yes", false, "skip confirmation prompts")
}

// envFlags lists the global flags that a TRADEPOST_ variable can set. It omits --yes, so that confirmation
// is always explicit.
var envFlags = []string{"output", "addr", "token-file", "ca-file", "context", "zone", "timeout", "no-input"}

// resolveGlobals fills unset global flags from the environment and validates them.
func (c *Env) resolveGlobals(cmd *cobra.Command) error {
	for _, name := range envFlags {
		variable := "TRADEPOST_" + strings.ToUpper(strings.ReplaceAll(name, "-", "_"))
		f := cmd.Flags().Lookup(name)
		value, ok := c.LookupEnv(variable)
		if f == nil || f.Changed || !ok || value == "" {
			continue
		}
		if (name == "addr" || name == "token-file" || name == "ca-file") && cmd.Flags().Changed("context") {
			continue // the --context flag takes precedence over these variables
		}
		if err := f.Value.Set(value); err != nil {
			return UsageError(variable, "invalid value %q for --%s: %v", value, name, err)
		}
	}
	if !slices.Contains([]string{FormatTable, FormatJSON, FormatYAML}, c.Format) {
		return UsageError("--output", "invalid format %q; use table, json or yaml", c.Format)
	}
	if c.Timeout <= 0 {
		return UsageError("--timeout", "must be positive, got %s", c.Timeout)
	}
	err := c.resolveZone()
	for _, parse := range c.timeFlags {
		err = cmp.Or(err, parse())
	}
	return err
}

// readToken reads the target's bearer token, and stores the file's tokens for other nodes in
// c.otherTokens. It returns "" if requests are to be sent without a token.
func (c *Env) readToken(t target, read func(string) ([]byte, error)) (string, error) {
	if t.tokenFile == "" {
		return "", nil
	}
	b, err := read(t.tokenFile)
	if err != nil && t.tokenOptional {
		return "", nil
	}
	if err != nil {
		return "", UsageError("--token-file", "%s: %s", t.tokenFile, ErrorCause(err))
	}
	var token string
	token, c.otherTokens = splitTokens(string(b))
	if token == "" || len(token) > maxTokenBytes || strings.ContainsFunc(token, invalidTokenRune) {
		return "", UsageError("--token-file", "%s does not contain a valid token; expected one line, as in admin.token in a node's data directory", t.tokenFile)
	}
	return token, nil
}

// maxTokenBytes is the maximum length of a bearer token.
const maxTokenBytes = 512

// invalidTokenRune reports whether r cannot appear in a bearer token in an HTTP header.
func invalidTokenRune(r rune) bool { return r <= ' ' || r > '~' }

// RunnableGroupAnnotation is the key of the cobra annotation that marks a command that has subcommands and
// also runs on its own.
const RunnableGroupAnnotation = "runs-alone"

// IsGroup reports whether cmd only holds subcommands.
func IsGroup(cmd *cobra.Command) bool {
	_, runnable := cmd.Annotations[RunnableGroupAnnotation]
	return cmd.HasSubCommands() && !runnable
}

// CommandGroup adds children to cmd as subcommands and returns cmd. Without arguments, cmd prints its
// help, and with "help COMMAND", that of a subcommand. An unknown subcommand is a usage error.
func CommandGroup(cmd *cobra.Command, children ...*cobra.Command) *cobra.Command {
	cmd.Args = cobra.ArbitraryArgs
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return cmd.Help()
		}
		if args[0] == "help" { // not a command, because cobra lists one with this name even if it is hidden
			return printHelp(cmd, args[1:])
		}
		return unknownCommandError(cmd, args[0])
	}
	cmd.AddCommand(children...)
	return cmd
}

// printHelp prints what --help prints for the command at a path below group.
func printHelp(group *cobra.Command, path []string) error {
	cmd, rest, err := group.Find(path)
	if err != nil {
		return UsageError("help", "%s", err)
	}
	if len(rest) > 0 && IsGroup(cmd) {
		return unknownCommandError(cmd, rest[0])
	}
	cmd.InitDefaultHelpFlag()
	return cmd.Help()
}

func unknownCommandError(group *cobra.Command, name string) error {
	var names []string
	for _, child := range group.Commands() {
		if !child.Hidden {
			names = append(names, child.Name())
		}
	}
	suggestion := query.Suggest(name, names)
	elsewhere := commandsNamed(group, name)
	// The same verb in another group acts on something else, so only a top-level command is suggested.
	if top, _, err := group.Root().Find([]string{name}); len(elsewhere) == 0 && err == nil && top.HasParent() {
		elsewhere = []string{top.CommandPath()}
	}
	if n := len(elsewhere); n > 0 && n <= maxSuggestions {
		suggestion = "; did you mean `" + strings.Join(elsewhere, "` or `") + "`?"
	}
	return UsageError(name, "no such command%s", suggestion)
}

// maxSuggestions keeps a common verb, such as list, from suggesting unrelated commands.
const maxSuggestions = 3

// commandsNamed returns the paths of the commands with a name, at any depth below group.
func commandsNamed(group *cobra.Command, name string) (paths []string) {
	for _, child := range group.Commands() {
		if child.Name() == name && !child.Hidden {
			paths = append(paths, child.CommandPath())
		}
		paths = append(paths, commandsNamed(child, name)...)
	}
	return paths
}

// flagError turns a flag parsing error into a usage error. For an unknown flag it suggests a similar one.
func flagError(cmd *cobra.Command, err error) error {
	if args := cmd.Flags().Args(); len(args) > 0 && IsGroup(cmd) {
		return unknownCommandError(cmd, args[0]) // the flag may belong to the command that was meant
	}
	if unknown, ok := strings.CutPrefix(err.Error(), "unknown flag: --"); ok {
		var names []string
		add := func(f *pflag.Flag) { names = append(names, "--"+f.Name) }
		cmd.Flags().VisitAll(add)
		cmd.InheritedFlags().VisitAll(add)
		return UsageError("--"+unknown, "no such flag%s", query.Suggest("--"+unknown, names))
	}
	return UsageError("", "%s", err.Error())
}

// WantArgs returns a validator for the positional arguments with the given names. A name in brackets is
// optional, and a name that ends in "..." is repeatable. No argument may be empty.
func WantArgs(names ...string) cobra.PositionalArgs {
	minArgs, maxArgs := 0, len(names)
	for _, n := range names {
		if !strings.HasPrefix(n, "[") {
			minArgs++
		}
		if strings.HasSuffix(strings.TrimSuffix(n, "]"), "...") {
			maxArgs = 1 << 20
		}
	}
	return func(_ *cobra.Command, args []string) error {
		switch {
		case len(args) < minArgs:
			return UsageError(strings.TrimSuffix(names[len(args)], "..."), "missing required argument")
		case len(args) > maxArgs:
			return UsageError(args[maxArgs], "unexpected argument")
		}
		if i := slices.Index(args, ""); i >= 0 {
			return UsageError(strings.Trim(names[min(i, len(names)-1)], "[]."), "must not be empty")
		}
		return nil
	}
}

// Confirm prompts before a destructive action, unless --yes is set. action completes the sentence "This
// will". It returns a usage error if the user declines or cannot be prompted.
func (c *Env) Confirm(action string) error {
	if c.Yes {
		return nil
	}
	if c.NoInput || !c.StdinTTY {
		return UsageError("--yes", "this would %s; pass --yes to confirm", action)
	}
	c.Note("This will %s. Continue? [y/N]", action)
	answer := make([]byte, 16)
	n, _ := c.Stdin.Read(answer)
	if s := strings.ToLower(strings.TrimSpace(string(answer[:n]))); s != "y" && s != "yes" {
		return UsageError("", "canceled; nothing was changed")
	}
	return nil
}

// CompleteFlagChoices sets up shell completion for a flag with a fixed list of values. It panics if there
// is no such flag.
func CompleteFlagChoices(cmd *cobra.Command, flag string, words ...string) {
	fixed := cobra.FixedCompletions(words, cobra.ShellCompDirectiveNoFileComp)
	if err := cmd.RegisterFlagCompletionFunc(flag, fixed); err != nil {
		panic(err) // the flag does not exist
	}
}
