// Package cli holds what all commands share: the environment ([Env]), the global flags, output
// formats, shell completion and exit codes. The commands are in its subpackages.
//
// A command reaches streams, environment variables and files only through [World], so tests run
// it in memory. Data goes to standard output, and messages for people go to standard error.
package cli

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/crm/fleet/discovery"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// rediscover is how long commands go by the nodes that an earlier one was told of.
const rediscover = time.Minute

// failover lets commands on records go to another node if the one at addr does not serve.
func failover(c *Env, addr, token string) *client.Failover {
	f := &client.Failover{Sticky: true, Tokens: c.otherTokens, Patience: c.Timeout, Refresh: rediscover, Now: c.Now, Moved: func(url string) {
		if url != addr {
			c.Note("%s does not serve; %s answers in its place", addr, url)
		}
	}}
	cache, _ := c.Lookup("XDG_CACHE_HOME")
	if home, _ := c.Lookup("HOME"); cache == "" && home != "" {
		cache = filepath.Join(home, ".cache")
	}
	if cache != "" {
		f.File = filepath.Join(cache, "tradepost", fmt.Sprintf("nodes-%.8x.json", sha256.Sum256([]byte(addr+" "+token))))
	}
	return f
}

// splitTokens takes the lines "URL TOKEN" off the text of a token file.
func splitTokens(text string) (rest string, others map[string]string) {
	others = map[string]string{}
	for line := range strings.Lines(text) {
		if words := strings.Fields(line); len(words) == 2 && discovery.CheckURL(words[0]) == nil {
			others[words[0]] = words[1]
		} else {
			rest += line
		}
	}
	return strings.TrimSpace(rest), others
}

// Deadline bounds work that is not one request.
func Deadline(ctx context.Context, c *Env) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, c.Timeout)
}

// Input reads a file, or standard input for "" and "-".
func Input(c *Env, name string, most int64) ([]byte, error) {
	var r io.Reader = c.Stdin
	if name != "" && name != "-" {
		f, err := c.Open(name)
		if err != nil {
			return nil, Failed("read", name, err)
		}
		defer f.Close()
		r = f
	}
	b, err := io.ReadAll(io.LimitReader(r, most+1))
	if err != nil {
		return nil, Failed("read", name, err)
	}
	if int64(len(b)) > most {
		return nil, Usage(name, "more than %d bytes", most)
	}
	return b, nil
}

// AtNode is a command that speaks to the node at --addr.
func AtNode(c *Env, do func(ctx context.Context, api *client.Client, args []string) error) func(*cobra.Command, []string) error {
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
	*World
	Version string // of this program

	Form      string // table, json or yaml
	Addr      string
	TokenFile string
	Timeout   time.Duration
	NoInput   bool
	Yes       bool
	Asked     string // base URL of the node that was asked; "" while none was

	otherTokens map[string]string // of the token file, by the URL of their node
}

// DefaultAddr is the default of --addr.
const DefaultAddr = "http://127.0.0.1:8400"

// Root returns the top-level command with the global flags and no subcommands.
func (c *Env) Root() *cobra.Command {
	root := &cobra.Command{
		Use:   "tradepost",
		Short: "A CRM with a node in every branch",
		Long: `Tradepost is a CRM with a node in every branch.

tradepost dev starts a whole cluster on this machine. The other commands speak to
the node at --addr, run a node, or prepare one.

Exit codes: 0 ok, 1 failed, 2 attention (only with --detailed-exitcode), 64 usage,
69 no node or quorum reachable, 75 deadline passed, 77 denied.`,
		SilenceErrors: true, SilenceUsage: true,
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error {
			if err := cmp.Or(cmd.ValidateRequiredFlags(), cmd.ValidateFlagGroups()); err != nil { // else cobra says so later, as if the program were broken
				return Usage("", "%s", err)
			}
			return c.settle(cmd)
		},
	}
	Grouped(root)
	root.CompletionOptions.SetDefaultShellCompDirective(cobra.ShellCompDirectiveNoFileComp)
	root.SetFlagErrorFunc(flagError)
	root.SetHelpCommand(&cobra.Command{Hidden: true})
	c.globals(root.PersistentFlags())
	Complete(root, "output", FormTable, FormJSON, FormYAML)
	return root
}

func (c *Env) globals(f *pflag.FlagSet) {
	f.StringVarP(&c.Form, "output", "o", FormTable, "form of the data: table, json or yaml")
	f.StringVar(&c.Addr, "addr", DefaultAddr, "HTTP address of the node, also TRADEPOST_ADDR")
	f.StringVar(&c.TokenFile, "token-file", "", "file that holds the bearer token (default: admin.token of $TRADEPOST_DIR or ./tradepost-data)")
	f.DurationVar(&c.Timeout, "timeout", 30*time.Second, "how long to wait for an answer of the node")
	f.BoolVar(&c.NoInput, "no-input", false, "never ask")
	f.BoolVar(&c.Yes, "yes", false, "do not ask before what cannot be taken back")
}

// fromEnvironment are the global flags that a TRADEPOST_ variable may set.
// What --yes says is never taken from the surroundings.
var fromEnvironment = []string{"output", "addr", "token-file", "timeout", "no-input"}

// settle lays the environment under the flags and judges both.
func (c *Env) settle(cmd *cobra.Command) error {
	for _, name := range fromEnvironment {
		variable := "TRADEPOST_" + strings.ToUpper(strings.ReplaceAll(name, "-", "_"))
		f := cmd.Flags().Lookup(name)
		value, ok := c.Lookup(variable)
		if f == nil || f.Changed || !ok || value == "" {
			continue
		}
		if err := f.Value.Set(value); err != nil {
			return Usage(variable, "%q does not fit --%s: %v", value, name, err)
		}
	}
	if !slices.Contains([]string{FormTable, FormJSON, FormYAML}, c.Form) {
		return Usage("--output", "%q is not table, json or yaml", c.Form)
	}
	if c.Timeout <= 0 {
		return Usage("--timeout", "%s is no time to wait", c.Timeout)
	}
	return nil
}

// Client returns the client of the node at --addr.
func (c *Env) Client() (*client.Client, error) {
	token, err := c.token()
	if err != nil {
		return nil, err
	}
	addr := c.Addr
	if !strings.Contains(addr, "://") {
		addr = "http://" + addr
	}
	c.Asked = addr
	return &client.Client{BaseURL: addr, Token: token, HTTP: &http.Client{Timeout: c.Timeout}, Failover: failover(c, addr, token)}, nil
}

// token reads the bearer token. Where no file is named and none lies in the
// usual place, requests go without one.
func (c *Env) token() (string, error) {
	if c.TokenFile != "" {
		b, err := c.ReadFile(c.TokenFile)
		if err != nil {
			return "", Usage("--token-file", "%s: %s", c.TokenFile, Reason(err))
		}
		var token string
		token, c.otherTokens = splitTokens(string(b))
		if token == "" || len(token) > maxToken || strings.ContainsFunc(token, notOfToken) {
			return "", Usage("--token-file", "%s holds no token: one line such as admin.token in a node's directory", c.TokenFile)
		}
		return token, nil
	}
	dir, ok := c.Lookup("TRADEPOST_DIR")
	if !ok {
		dir = "tradepost-data"
	}
	b, err := c.ReadFile(filepath.Join(dir, "admin.token"))
	if err != nil {
		return "", nil
	}
	return strings.TrimSpace(string(b)), nil
}

// maxToken bounds a bearer token, in bytes.
const maxToken = 512

// notOfToken reports what a request's header cannot carry as part of a token.
func notOfToken(r rune) bool { return r <= ' ' || r > '~' }

// RunsAlone marks a command that does something itself and has others below.
const RunsAlone = "runs-alone"

// Grouped makes a command that only holds others: alone it shows its help.
func Grouped(cmd *cobra.Command, children ...*cobra.Command) *cobra.Command {
	cmd.Args = cobra.ArbitraryArgs
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return cmd.Help()
		}
		var names []string
		for _, k := range cmd.Commands() {
			if !k.Hidden {
				names = append(names, k.Name())
			}
		}
		return Usage(args[0], "no such command%s", query.Suggest(args[0], names))
	}
	cmd.AddCommand(children...)
	return cmd
}

// flagError says what is wrong with a flag, and which flag may have been meant.
func flagError(cmd *cobra.Command, err error) error {
	if unknown, ok := strings.CutPrefix(err.Error(), "unknown flag: --"); ok {
		var names []string
		add := func(f *pflag.Flag) { names = append(names, "--"+f.Name) }
		cmd.Flags().VisitAll(add)
		cmd.InheritedFlags().VisitAll(add)
		return Usage("--"+unknown, "no such flag%s", query.Suggest("--"+unknown, names))
	}
	return Usage("", "%s", err.Error())
}

// Want demands the named arguments; one in brackets may be left out, and one
// with dots may be repeated.
func Want(names ...string) cobra.PositionalArgs {
	least, most := 0, len(names)
	for _, n := range names {
		if !strings.HasPrefix(n, "[") {
			least++
		}
		if strings.HasSuffix(strings.TrimSuffix(n, "]"), "...") {
			most = 1 << 20
		}
	}
	return func(_ *cobra.Command, args []string) error {
		switch {
		case len(args) < least:
			return Usage(strings.TrimSuffix(names[len(args)], "..."), "this argument is missing")
		case len(args) > most:
			return Usage(args[most], "one argument too many")
		}
		return nil
	}
}

// Confirm asks before what cannot be taken back.
func (c *Env) Confirm(what string) error {
	if c.Yes {
		return nil
	}
	if c.NoInput || !c.StdinTTY {
		return Usage("--yes", "this would %s; say --yes to do it without being asked", what)
	}
	c.Note("This will %s. Go on? [y/N]", what)
	answer := make([]byte, 16)
	n, _ := c.Stdin.Read(answer)
	if s := strings.ToLower(strings.TrimSpace(string(answer[:n]))); s != "y" && s != "yes" {
		return Usage("", "nothing was done")
	}
	return nil
}

// Complete completes the values of a flag with fixed words. It panics if there is no such flag.
func Complete(cmd *cobra.Command, flag string, words ...string) {
	fixed := cobra.FixedCompletions(words, cobra.ShellCompDirectiveNoFileComp)
	if err := cmd.RegisterFlagCompletionFunc(flag, fixed); err != nil {
		panic(err) // the flag does not exist
	}
}
