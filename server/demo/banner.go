package demo

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/tradepost-crm/tradepost/server/demo/sample"
)

// writeBanner writes the sign-in links and the commands to try at the first branch. r is the zero
// value if the nodes are not registered as contexts.
func (c console) writeBanner(r contextRegistration) {
	var b strings.Builder
	branch := c.Branches()[0]
	if c.opts.SignInLinks {
		fmt.Fprintf(&b, `
Welcome to Tradepost. Open a link to sign in; no password is needed.

  %s, salesperson at the %s branch (start here)
  %s

  %s, admin at head office
  %s

At the branch, turn off the WAN switch at the top of the page, edit a record,
and turn it back on to watch your edit sync.
`, sample.Salesperson.Name, branch.Location.City, branch.signInLink(sample.Salesperson), sample.Admin.Name, c.Masters()[0].signInLink(sample.Admin))
	}
	if c.mail != nil {
		fmt.Fprintf(&b, "\nNo email leaves this computer. Read it, and answer as the customer:\n\n  Mail catcher: %s\n", c.mail.URL)
	}
	b.WriteString("\nOr use the command line, in another terminal in this directory:\n\n")
	command := shellQuote(cmp.Or(c.opts.Command, "tradepost"))
	switch {
	case len(r.added) == 0:
		fmt.Fprintf(&b, "  export TRADEPOST_ADDR=%s\n  export TRADEPOST_TOKEN_FILE=%s\n", branch.URL(), shellQuote(branch.tokenFile()))
	case !r.changedCurrent || c.opts.AlwaysPassContext: // otherwise the commands would change the user's own cluster
		command += " --context " + r.prefix + branch.Name
	}
	for _, args := range []string{
		"status",
		"record list account --sort name --limit 10",
		"wan cut " + branch.Name,
		`record create account name="Corner Shop"`,
		"node outbox list",
		"wan heal " + branch.Name,
	} {
		fmt.Fprintf(&b, "  %s %s\n", command, args)
	}
	if len(r.added) > 0 {
		fmt.Fprintf(&b, "\nThese commands go to %s. Use --context %s for another node.\n", branch.Name, r.added[0].Name)
	}
	b.WriteString("\nStop with Ctrl-C.\n")
	_, _ = io.WriteString(c.out, b.String())
}

var shellSafeWord = regexp.MustCompile(`^[\w./-]+$`)

// shellQuote returns s as one word of a POSIX shell.
func shellQuote(s string) string {
	if shellSafeWord.MatchString(s) {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}
