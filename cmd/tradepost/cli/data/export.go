package data

import (
	"bufio"
	"cmp"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// formatJSONLines is the export format for -o json.
const formatJSONLines = "jsonl"

func exportCommand(c *cli.Env) *cobra.Command {
	var options client.Export
	var safe, all bool
	var territory string
	cmd := &cobra.Command{
		Use: "export [ENTITY]", Short: "Export the records of an entity to a file, or all data to an archive",
		Annotations: map[string]string{cli.RunnableGroupAnnotation: ""},
		Args:        cli.WantArgs("[ENTITY]"), ValidArgsFunction: c.CompleteFromNode(cli.CompleteEntityNames),
		Long: `Write records to standard output as CSV, or as JSON Lines with -o json. You can edit the
file and import it again: its id column identifies each record, and its updated_at column
protects changes made since the export. With --fields, include both.

Spreadsheets treat a cell that starts with =, +, - or @ as a formula. Unless you pass
--raw, such text is prefixed with an apostrophe, also after a semicolon, tab or line break
inside a cell. Import removes these apostrophes if the file has the id column.

--format xlsx writes an Excel workbook with typed text, number and date cells.

--format parquet writes typed columns for analysis in other tools. It includes computed
fields, and cannot be imported.

--format vcard exports contacts or accounts as vCard 4.0; use vcard3 for older address
books. --format ical exports activities as iCalendar. Importing such a file into the same
cluster changes nothing.

--all writes a ZIP archive with all records, their history, the schema, the settings and
the files, but no credentials. "tradepost import" reads it into another cluster. It needs
an administrator and a master. With --territory, it has one territory and the shared records.`,
		Example: `  tradepost export account >accounts.csv
  tradepost export order --filter 'order_date >= date("2026-01-01")' --format xlsx >orders.xlsx
  tradepost export order_line --format parquet >order_line.parquet
  tradepost export contact --format vcard >contacts.vcf
  tradepost export --all >company.zip`,
	}
	f := cmd.Flags()
	f.StringVar(&options.Filter, "filter", "", "filter expression")
	f.StringVar(&options.Sort, "sort", "", "fields to sort by; prefix a field with - for descending order")
	f.StringSliceVar(&options.Fields, "fields", nil, "fields to export (default: id, updated_at and all importable fields)")
	f.BoolVar(&safe, "safe", false, "escape text that spreadsheets would treat as a formula (the default)")
	f.BoolVar(&options.Raw, "raw", false, "do not escape text that looks like a formula")
	f.StringVar(&options.Format, "format", "csv", "file format: csv, xlsx, parquet, jsonl, vcard, vcard3 or ical")
	f.StringVar(&options.Reason, "reveal", "", "include encrypted fields, and record this reason in the audit log")
	f.BoolVar(&all, "all", false, "export all data as a ZIP archive")
	f.StringVar(&territory, "territory", "", "with --all, export only the territory with this code")
	cmd.MarkFlagsMutuallyExclusive("safe", "raw")
	for _, name := range []string{"filter", "sort", "fields", "safe", "raw", "format"} {
		cmd.MarkFlagsMutuallyExclusive("all", name)
	}
	cli.CompleteFlagChoices(cmd, "format", "csv", "xlsx", "parquet", formatJSONLines, "vcard", "vcard3", "ical")
	c.CompleteFlagFromNode(cmd, "fields", cli.CompleteFieldNames)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		switch {
		case all == (len(args) > 0):
			return cli.UsageError("ENTITY", "name one entity, or pass --all")
		case all:
			return exportAll(c, cmd, client.ArchiveOptions{Territory: territory, Reason: options.Reason})
		case territory != "":
			return cli.UsageError("--territory", "needs --all; use --filter for one entity")
		case c.Format == cli.FormatYAML:
			return cli.UsageError("--output", "YAML export is not supported; use --format, or -o json for JSON Lines")
		case c.Format == cli.FormatJSON && cmd.Flags().Changed("format") && options.Format != formatJSONLines:
			return cli.UsageError("--format", "conflicts with -o json, which writes JSON Lines; omit one of them")
		case c.Format == cli.FormatJSON:
			options.Format = formatJSONLines
		}
		api, err := c.Client()
		if err != nil {
			return err
		}
		options.OnLeftOut = func(note string) { fmt.Fprintln(c.Stderr, note) }
		w := bufio.NewWriterSize(c.Stdout, 64<<10)
		err = api.Exports().Records(cmd.Context(), args[0], options, w)
		return cmp.Or(err, w.Flush())
	}
	return cmd
}

func exportAll(c *cli.Env, cmd *cobra.Command, options client.ArchiveOptions) error {
	if c.StdoutTTY {
		return cli.UsageError("--all", "the archive is a ZIP file; redirect it, as in `tradepost export --all >company.zip`")
	}
	api, err := c.Client()
	if err != nil {
		return err
	}
	leftOut, err := api.Exports().Archive(cmd.Context(), options, c.Stdout)
	for _, note := range leftOut {
		fmt.Fprintln(c.Stderr, note)
	}
	return err
}
