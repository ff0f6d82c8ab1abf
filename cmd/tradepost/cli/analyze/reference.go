package analyze

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func referenceCommand(c *cli.Env) *cobra.Command {
	group := &cobra.Command{Use: "reference", Short: "Import external data for reports, filters and models"}
	return cli.CommandGroup(group, referenceImport(c), referenceList(c))
}

func referenceImport(c *cli.Env) *cobra.Command {
	var opts api.ReferenceOptions
	var joins []string
	cmd := &cobra.Command{Use: "import NAME FILE", Short: "Create or replace a reference table from a CSV or XLSX file", Args: cli.WantArgs("NAME", "FILE"),
		Long: `Create a reference table, or replace its rows. Run this command against a master.

A record is joined to the row whose key equals the field in --join, ignoring case. The columns of
that row are then paths of the record, such as demographics.median_income.`,
		Example: "  tradepost analyze reference import demographics zip.csv --join account.billing_address.postal_code",
		RunE: cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) error {
			file, err := cli.ReadInput(c, args[1], api.MaxReferenceBytes)
			if err != nil {
				return err
			}
			opts.Join = strings.Join(joins, ",")
			r, err := cl.Analytics().ImportReferenceTable(ctx, args[0], bytes.NewReader(file), opts)
			if err != nil {
				return err
			}
			for _, warning := range r.Warnings {
				c.Note("%s", cli.Sanitize(warning))
			}
			return c.Print(cli.NewDetail(r), func(w io.Writer) { writeReferenceImport(w, r) })
		})}
	f := cmd.Flags()
	f.StringVar(&opts.Key, "key", "", "`column` that identifies a row (default: the current key, or the first column)")
	f.StringSliceVar(&joins, "join", nil, "`field` that holds the key, as [NAME=]ENTITY.FIELD; repeatable (default: the current joins)")
	f.BoolVar(&opts.KeepFirst, "keep-first", false, "use the first row if rows with the same key differ")
	f.StringVar(&opts.Encoding, "encoding", "", "`encoding` of a CSV file that is not UTF-8, such as windows-1252")
	f.StringVar(&opts.Decimals, "decimals", "", "decimal `separator`, if the file does not show it: point or comma")
	cli.CompleteFlagChoices(cmd, "decimals", api.DecimalPoint, api.DecimalComma)
	return cmd
}

func writeReferenceImport(w io.Writer, r api.ReferenceImport) {
	fmt.Fprintf(w, "Rows: %d created, %d updated, %d deleted\n", r.Created, r.Updated, r.Deleted)
	if r.Duplicates > 0 {
		fmt.Fprintf(w, "Skipped %s with a duplicate key: %s\n", cli.FormatCount(r.Duplicates, "row"), cli.Sanitize(strings.Join(r.DuplicateKeys, ", ")))
	}
	fmt.Fprintf(w, "Columns: %s (key)", r.Table.Key)
	for _, column := range r.Table.Columns {
		fmt.Fprintf(w, ", %s (%s)", column.Name, column.Kind)
	}
	fmt.Fprint(w, "\n\n")
	referenceGrid(r.Table).Render(w)
}

func referenceList(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "list", Short: "List the reference tables and how many records they match", Args: cli.WantArgs(),
		Example: "  tradepost analyze reference list",
		RunE: cli.WithClient(c, func(ctx context.Context, cl *client.Client, _ []string) error {
			tables, freshness, err := cl.Analytics().ReferenceTables(ctx)
			if err != nil {
				return err
			}
			defer cli.NoteFreshness(c, freshness)
			var joins []api.ReferenceJoin
			for _, t := range tables {
				joins = append(joins, t.Joins...)
			}
			defer cli.NoteBasis(c, joins...)
			return c.Print(cli.NewListing(tables), referenceGrid(tables...).Render)
		})}
}

func referenceGrid(tables ...api.ReferenceTable) *cli.Grid {
	g := cli.NewGrid("table", "rows", "path", "joined to", "matched", "empty", "unmatched values")
	for _, t := range tables {
		if len(t.Joins) == 0 {
			g.Add(t.Name, t.Rows, "", "", "", "", "")
		}
		for _, j := range t.Joins {
			matched := fmt.Sprintf("%d of %d", j.Matched, j.Records)
			if j.Records > 0 {
				matched += fmt.Sprintf(" (%d%%)", 100*j.Matched/j.Records)
			}
			g.Add(t.Name, t.Rows, j.Name, j.Entity+"."+j.Field, matched, j.Empty, strings.Join(j.Unmatched, ", "))
		}
	}
	return g
}
