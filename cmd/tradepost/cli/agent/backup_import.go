package agent

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func backupImport(c *cli.Env) *cobra.Command {
	var until time.Time
	cmd := &cobra.Command{
		Use:   "import DIR",
		Short: "Import a branch's work from its second copy",
		Long: `Send the edits, files and audit entries in a replica's second copy to the master at --addr.
DIR is the replica's backup.target, or one folder in it. The copy is not changed, and nothing
takes effect twice, so you can repeat the command. See docs/operations/second-copy.md.

If the replica has been removed, the command asks for confirmation, and leaves out the edits
that are dated after the removal. Use --until to choose another time.`,
		Example: `  tradepost backup import /media/usb`,
		Args:    cli.WantArgs("DIR"),
	}
	c.TimeFlag(cmd, &until, "until", "leave out edits after")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		cl, err := c.Client()
		if err != nil {
			return err
		}
		disk := c.DirFS(args[0])
		folders, err := client.FindCopies(disk)
		if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
			return cli.UsageError(args[0], "cannot read the directory: %v", pathErr.Err)
		}
		var results []api.CopyImport
		for _, folder := range folders { // a copy that is refused does not block the others
			if r, importErr := importCopy(cmd.Context(), c, withoutTimeout(cl).Backups(), disk, folder, until); importErr != nil {
				err = errors.Join(err, fmt.Errorf("%s: %w", cli.Sanitize(folder), importErr))
			} else {
				results = append(results, r)
			}
		}
		if len(results) == 0 {
			return err
		}
		err = errors.Join(err, c.Print(cli.NewListing(results), func(w io.Writer) {
			for _, r := range results {
				printImport(w, r)
			}
		}))
		if err != nil {
			return err
		}
		return cli.NeedsReviewIf(slices.ContainsFunc(results, func(r api.CopyImport) bool { return r.Damaged+r.MissingFiles > 0 }))
	}
	return cmd
}

func importCopy(ctx context.Context, c *cli.Env, b client.Backups, disk fs.FS, folder string, until time.Time) (api.CopyImport, error) {
	r, err := b.Import(ctx, disk, folder, until)
	if err != nil || !r.Preview {
		return r, err
	}
	state := "was removed at " + formatUTC(r.RemovedAt)
	if r.Unknown {
		state = "joined after the restored backup. The import removes it, so the branch must join again"
	}
	c.Note("Node %d (%s) %s. If it was stolen, the thief can write edits with any author and time.", r.Node, r.Site, state)
	if len(r.Authors) > 0 {
		c.Note("The copy has edits by %s, up to %s.", cli.Sanitize(strings.Join(r.Authors, ", ")), formatUTC(r.NewestEdit))
	}
	if r.Gap {
		c.Note("The masters lack edits that precede this copy. If you have an earlier copy or a later backup, use it first.")
	}
	if err := c.Confirm("import " + cli.FormatCount(r.Edits, "edit") + " of a removed node"); err != nil {
		return r, err
	}
	return b.Import(ctx, disk, folder, r.RemovedAt)
}

func printImport(w io.Writer, r api.CopyImport) {
	g := cli.NewGrid("field", "value")
	g.NoTruncate = true
	g.Add("node", fmt.Sprintf("%d (%s)", r.Node, r.Site))
	g.Add("edits", fmt.Sprintf("%d new, %d already present", r.Edits, r.KnownEdits))
	g.Add("new files", r.Files)
	g.Add("new audit entries", r.AuditEntries)
	if !r.NewestEdit.IsZero() {
		g.Add("last edit in the copy", formatUTC(r.NewestEdit))
	}
	warn := func(name string, n int, advice string) {
		if n > 0 {
			g.Add(name, fmt.Sprintf("%d; %s", n, advice))
		}
	}
	warn("edits to review", r.NeedReview, "run tradepost review list")
	if r.Gap {
		g.Add("earlier edits", "neither the restored backup nor the copy has them; check the branch's work since that backup")
	}
	warn("edits left out", r.LaterEdits, "pass a later --until to import them")
	warn("damaged parts", r.Damaged, "they were imported up to the damage, so check the branch's latest work")
	warn("files without content", r.MissingFiles, "import a later copy, or attach them again")
	for _, file := range r.Missing {
		g.Add("missing file", fmt.Sprintf("%s, on %s %s", file.Name, file.Entity, file.Record))
	}
	if len(r.RevokedUsers) > 0 {
		g.Add("can still sign in there", strings.Join(r.RevokedUsers, ", ")+"; ask the site's manager to deactivate them")
	}
	if o := r.Offline; o != nil {
		if !o.LeaseEnd.IsZero() {
			g.Add("needs extension codes from", o.LeaseEnd.Format(time.DateOnly))
		}
		g.Add("must connect before", o.ConnectBy.Format(time.DateOnly))
		g.Add("if the node has failed", "ignore these dates; remove it with tradepost node remove --force, and add a new one")
	}
	if r.MissedErasures && r.Edits > 0 {
		g.Add("erasures", "the node missed an erasure; check the imported work for mentions of erased persons")
	}
	g.Render(w)
}
