package data

import (
	"bufio"
	"cmp"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// formatLines is the format of an export with -o json.
const formatLines = "jsonl"

func exportCommand(c *cli.Env) *cobra.Command {
	var x client.Export
	var safe bool
	cmd := &cobra.Command{
		Use: "export ENTITY", Short: "Write records as CSV, a workbook, vCards, a calendar or JSON lines", Args: cli.Want("ENTITY"), ValidArgsFunction: c.Live(cli.EntityNames),
		Long: `Write records to standard output as CSV, or with -o json as one JSON object a
line. The header has the names of the fields, so that tradepost import takes the
file back: records are found again by external_id, or by id with --fields id,…
and import --key id.

A spreadsheet takes a cell that begins with = + - @ for a formula. Unless --raw,
such texts get a ' in front, which import takes away. --format xlsx writes a
workbook, in which texts stay texts, and numbers and dates can be reckoned with.

--format vcard writes contacts or accounts for address books (vcard3 for those
that know no vCard 4.0), --format ical activities for calendars. Importing such a
file where it came from changes nothing.`,
		Example: `  tradepost export account >accounts.csv
  tradepost export order --filter 'order_date >= date("2026-01-01")' --fields id,number,account,total >orders.csv
  tradepost export invoice --format xlsx >invoices.xlsx
  tradepost export contact --format vcard >people.vcf
  tradepost export activity --format ical --filter 'kind == "meeting"' >meetings.ics`,
	}
	f := cmd.Flags()
	f.StringVar(&x.Filter, "filter", "", "which records")
	f.StringVar(&x.Sort, "sort", "", "fields to sort by, a minus before those that descend")
	f.StringSliceVar(&x.Fields, "fields", nil, "fields to write (default: all that an import may write)")
	f.BoolVar(&safe, "safe", false, "guard texts that a spreadsheet would take for formulas (the default)")
	f.BoolVar(&x.Raw, "raw", false, "write texts as they are")
	f.StringVar(&x.Format, "format", "csv", "csv, xlsx, jsonl, vcard, vcard3 or ical")
	f.StringVar(&x.Zone, "zone", "", "time zone whose days a calendar shows as whole days, such as Europe/Oslo (default: that of this computer)")
	f.StringVar(&x.Reason, "reveal", "", "write sealed fields too, for this reason, which is kept with your name")
	cmd.MarkFlagsMutuallyExclusive("safe", "raw")
	cli.Complete(cmd, "format", "csv", "xlsx", formatLines, "vcard", "vcard3", "ical")
	c.CompleteFlag(cmd, "fields", cli.FieldList)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		switch {
		case c.Form == cli.FormYAML:
			return cli.Usage("--output", "an export is CSV, or with -o json JSON lines")
		case c.Form == cli.FormJSON && cmd.Flags().Changed("format") && x.Format != formatLines:
			return cli.Usage("--format", "-o json writes JSON lines; leave one of the two out")
		case c.Form == cli.FormJSON:
			x.Format = formatLines
		}
		if x.Zone == "" {
			x.Zone = zone(c)
		}
		api, err := c.Client()
		if err != nil {
			return err
		}
		w := bufio.NewWriterSize(c.Stdout, 64<<10)
		err = api.Export(cmd.Context(), args[0], x, w)
		return cmp.Or(err, w.Flush())
	}
	return cmd
}

// zone returns the name of this computer's time zone, "" if it has none that others know.
func zone(c *cli.Env) string {
	if zone := c.Now().Location().String(); zone != "Local" {
		return zone
	}
	return ""
}
