package agent

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/integrity"
)

type checkOutput struct {
	SchemaVersion int           `json:"schema_version"`
	OK            bool          `json:"ok"`
	Findings      []api.Finding `json:"findings"`
}

func checkCommand(c *cli.Env) *cobra.Command {
	var dir string
	var detailed bool
	cmd := &cobra.Command{
		Use:   "check",
		Short: "Run consistency checks on a node's data",
		Long: `Run all consistency checks on the data of the node at --addr. With --dir, check a stopped
node instead. This skips the checks that need a running node, such as the check that a
read never returns older data than an earlier read.

The checks include decrypting every encrypted value, except on a replica that is stopped
or has been offline since it started, because it has no keys.

They also read the content of every attachment. A running node replaces corrupt content
with a master's copy; see docs/operations/files.md.

The command modifies nothing else. A replica's databases are first copied to the
temporary directory, or within its encrypted directory if disk encryption is enabled, so
there must be enough free space.

The exit code is 1 if a problem is found. With --detailed-exitcode it is 2, so that
scripts can distinguish a problem from a check that could not run.

A finding with a territory and a bucket means that the checksum of that group of the
territory's records is wrong. A running replica detects such corruption and repairs the
bucket from the masters automatically (see "tradepost status"). If a master has findings
of any kind other than "encryption" or "content", replace it.`,
		Example: `  tradepost node check
  tradepost node check --dir /var/lib/tradepost --detailed-exitcode`,
		Args: cli.WantArgs(),
	}
	cmd.Flags().StringVar(&dir, "dir", "", "data directory of a stopped node to check")
	cli.AddDetailedExitCodeFlag(cmd, &detailed, "a problem is found")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		findings, err := runConsistencyChecks(cmd.Context(), c, dir)
		if e, ok := errors.AsType[*crm.Error](err); ok && e.Code == crm.CodeCorrupt {
			detail := crm.Error{Op: e.Op, Message: e.Message, Err: e.Err}
			findings, err = append(findings, api.Finding{Kind: "file", Item: e.Item, Message: detail.Error()}), nil
		}
		if err != nil {
			return err
		}
		if findings == nil {
			findings = []api.Finding{}
		}
		output := checkOutput{cli.SchemaVersion, len(findings) == 0, findings}
		if err := c.Print(output, output.write); err != nil || output.OK {
			return err
		}
		if detailed {
			return cli.NeedsReviewIf(true)
		}
		problems := cli.FormatCount(len(findings), "problem")
		message := "found " + problems + "; copy the data directory before you try to repair it"
		return &crm.Error{Code: crm.CodeCorrupt, Op: "check", Message: message}
	}
	return cmd
}

func (output checkOutput) write(w io.Writer) {
	if output.OK {
		fmt.Fprintln(w, "ok: all consistency checks passed")
		return
	}
	g := cli.NewGrid("kind", "territory", "bucket", "item", "message")
	g.NoTruncate = true
	for _, f := range output.Findings {
		territory, bucket := "", ""
		if f.Bucket != nil {
			territory, bucket = fmt.Sprint(f.Territory), fmt.Sprint(*f.Bucket)
		}
		g.Add(f.Kind, territory, bucket, f.Item, f.Message)
	}
	g.Render(w)
}

func runConsistencyChecks(ctx context.Context, c *cli.Env, dir string) ([]api.Finding, error) {
	if dir != "" {
		return integrity.CheckDir(ctx, dir, "")
	}
	cl, err := c.Client()
	if err != nil {
		return nil, err
	}
	cl.HTTP.Timeout = 0 // no timeout, because the node scans its entire store
	return cl.Diagnostics().Check(ctx)
}
