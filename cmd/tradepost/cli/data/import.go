package data

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/schollz/progressbar/v3"
	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// importFlags are what the flags of an import say.
type importFlags struct {
	spec   api.ImportSpec
	dryRun bool
	resume bool
	detach bool
}

func importCommand(c *cli.Env) *cobra.Command {
	o := &importFlags{}
	cmd := &cobra.Command{
		Use: "import ENTITY FILE", Short: "Create or update records from a CSV file, a workbook, vCards or a calendar",
		Long: `Create or update records from a CSV file, from the first sheet of a workbook
(.xlsx), from vCards (.vcf) or from a calendar (.ics).

The first line names the columns. Each header is matched with the names, labels
and aliases of the entity's fields; --map says it where that does not suffice
(exports of Salesforce, HubSpot, Dynamics 365 and Zoho CRM are known):

  --map "Customer Name=name"             a field
  --map "City=billing_address.city"      a part of an address
  --map "CustomerID=account.external_id" a link, found by a field of its target
  --map "Date=order.order_date"          a field of the link's target, if that is made
  --map "Full name=first_name+last_name" two fields, cut at the last blank
  --map "Notes="                         leave the column out
  --map "Phone=phone?"                   a cell that is empty or cannot be used
                                         leaves the field as it is

Links are found by external_id where nothing else is said. Empty cells and NULL
clear a field; a field without a column stays as it is. --create-links order makes
the orders that rows name and nobody has, with all that columns say of them, and
what those link to: so one flat file becomes accounts, orders and lines.

Rows are told apart by --key, external_id where a column fills it, so that a file
imported again makes no second record and changes nothing. Rows that fail, or lack
a value that cannot be used, are written to FILE.failed.csv, with the reason, to be
corrected and imported alone, and the exit code is 1.

At a connected branch the command waits for the masters to decide every row. At an
offline branch it says how many rows await them; ` + "`tradepost job show`" + ` has their
outcome once the branch is online again.

The file is uploaded to the node, which imports it as a job. Ctrl-C stops the job,
and --resume continues it; --detach leaves it to the node. ` + "`tradepost job undo`" + `
takes back what an import did, updates included.

A vCard file holds contacts and accounts, a calendar holds activities. The UID is
the key, and what a card does not say stays as it is; a number that is none does not
cost the card. The columns are named by
the fields, and by what has none: --map "more emails=description".
--create-links account makes the companies that people work for.

--dry-run reads the file and looks keys and links up, but does not ask the node
whether it would take each edit.`,
		Example: `  tradepost import account customers.csv --ignore-unmapped
  tradepost import contact customers.csv --map CustomerID=external_id --map CustomerID=account.external_id \
      --map ContactName=first_name+last_name --map CompanyName= --ignore-unmapped
  tradepost import order orders.csv --map EmployeeID= --map ShipVia= --currency USD
  tradepost import order_line order_details.csv --key-from OrderID,ProductID --currency USD
  tradepost import shipment orders.csv --skip-empty ShippedDate --map OrderID=external_id --map OrderID=order.external_id \
      --map "ShipVia=carrier" --map-value "ShipVia:1=Speedy Express" --set status=delivered --currency USD --ignore-unmapped
  tradepost import account people.vcf
  tradepost import contact people.vcf --create-links account
  tradepost import activity calendar.ics --zone Europe/Oslo
  tradepost import opportunity pipeline.csv --map-value "deal_stage:Won=Closed Won" --dry-run`,
		Args: cli.Want("ENTITY", "FILE"),
	}
	o.register(cmd)
	cmd.ValidArgsFunction = func(cmd *cobra.Command, args []string, part string) ([]string, cobra.ShellCompDirective) {
		if len(args) == 0 {
			return c.Live(cli.EntityNames)(cmd, args, part)
		}
		return []string{"csv", "xlsx", "vcf", "ics"}, cobra.ShellCompDirectiveFilterFileExt
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		o.spec.Entity = args[0]
		return importFile(cmd.Context(), c, o, args[1])
	}
	return cmd
}

func (o *importFlags) register(cmd *cobra.Command) {
	f, s := cmd.Flags(), &o.spec
	f.StringArrayVar(&s.Map, "map", nil, `"Header=field": where a column goes; may be repeated, also for one column`)
	f.StringArrayVar(&s.MapValue, "map-value", nil, `"Header:cell=value": what a cell means`)
	f.StringArrayVar(&s.Set, "set", nil, `"field=value" of every row`)
	f.BoolVar(&s.IgnoreUnmapped, "ignore-unmapped", false, "leave out columns that no field is known for")
	f.StringVar(&s.Key, "key", "", "unique field that tells rows apart, or id (default: external_id if a column fills it)")
	f.StringSliceVar(&s.KeyFrom, "key-from", nil, "columns whose cells, joined by a hyphen, are the key")
	f.BoolVar(&s.SkipDoubles, "skip-doubles", false, "leave out rows of accounts, contacts and leads that are there under another key, beyond doubt")
	f.StringSliceVar(&s.SkipEmpty, "skip-empty", nil, "leave out rows in which this column is empty")
	f.StringArrayVar(&s.Skip, "skip", nil, `"Header=cell": leave out rows with this cell, in which * stands for anything`)
	f.StringVar(&s.Mode, "mode", api.ImportUpsert, "create, upsert or update")
	f.StringVar(&s.Currency, "currency", "", "currency of amounts that name none, such as EUR")
	f.StringVar(&s.Encoding, "encoding", "", "encoding of the file, such as windows-1252 (default: UTF-8, or what a byte order mark says, or windows-1252)")
	f.StringVar(&s.Dates, "dates", "", "order of day, month and year where dates do not begin with the year: dmy or mdy (default: as the file shows)")
	f.StringVar(&s.Decimals, "decimals", "", "mark before the decimals of numbers: point or comma (default: as the file shows)")
	f.StringVar(&s.Zone, "zone", "", "time zone of calendar times that name none, such as Europe/Oslo (default: that of this computer)")
	f.StringSliceVar(&s.CreateLinks, "create-links", nil, "links, such as account, whose records are created where they are missing")
	f.StringVar(&s.Delimiter, "delimiter", "", "character between cells, or tab (default: , ; or tab, as the header shows)")
	f.BoolVar(&o.dryRun, "dry-run", false, "only say what would be done")
	f.BoolVar(&o.resume, "resume", false, "continue an import that was interrupted")
	f.BoolVar(&o.detach, "detach", false, "leave the import to the node once it has begun")
	cli.Complete(cmd, "mode", api.ImportCreate, api.ImportUpsert, api.ImportUpdate)
	cli.Complete(cmd, "dates", api.DayFirst, api.MonthFirst, api.YearFirst)
	cli.Complete(cmd, "decimals", api.DecimalPoint, api.DecimalComma)
}

// importFile has the node import a file, and follows it.
func importFile(ctx context.Context, c *cli.Env, o *importFlags, name string) error {
	if o.dryRun && o.resume {
		return cli.Usage("--resume", "a dry run leaves nothing to continue")
	}
	if o.spec.Zone == "" {
		o.spec.Zone = zone(c)
	}
	if err := o.spec.Validate(); err != nil {
		return err
	}
	api, err := c.Client()
	if err != nil {
		return err
	}
	begin := beginImport
	if o.resume {
		begin = resumeImport
	}
	job, err := begin(ctx, c, api, o, name)
	if err != nil {
		return err
	}
	tellFinding(c, job, name)
	if o.detach {
		return printJob(c, job)
	}
	if job, err = follow(ctx, c, api, job); err != nil {
		return err
	}
	return printImport(ctx, c, api, job, name)
}

// beginImport uploads the file and has it imported.
func beginImport(ctx context.Context, c *cli.Env, cl *client.Client, o *importFlags, name string) (api.Job, error) {
	if !o.dryRun {
		if err := c.Remove(failedName(name)); err != nil && !errors.Is(err, fs.ErrNotExist) { // tells of an earlier import
			return api.Job{}, cli.Failed("import", failedName(name), err)
		}
	}
	f, err := c.Open(name)
	if err != nil {
		return api.Job{}, cli.Failed("import", name, err)
	}
	defer f.Close()
	job, err := cl.Upload(ctx, filepath.Base(name), f)
	if err != nil {
		return job, err
	}
	began, err := cl.Import(ctx, job.ID, o.spec, o.dryRun)
	if err != nil {
		return job, errors.Join(err, cl.RemoveJob(context.WithoutCancel(ctx), job.ID))
	}
	return began, tellStopped(ctx, c, cl, began)
}

// tellStopped says that an earlier import of the same file could go on instead.
func tellStopped(ctx context.Context, c *cli.Env, cl *client.Client, job api.Job) error {
	list, err := cl.Jobs(ctx)
	for _, old := range list {
		if old.ID != job.ID && !job.DryRun && old.State == api.JobStopped && old.File.SHA256 == job.File.SHA256 && sameSpec(old.Spec, job.Spec) {
			c.Note("an earlier import of this file stopped after %d rows; this one starts over, --resume would continue", old.Counts.Rows())
			break
		}
	}
	return err
}

func sameSpec(a, b api.ImportSpec) bool {
	x, errX := json.Marshal(a)
	y, errY := json.Marshal(b)
	return errX == nil && errY == nil && string(x) == string(y)
}

// resumeImport finds the import of the file that was interrupted last, and continues it.
func resumeImport(ctx context.Context, c *cli.Env, cl *client.Client, o *importFlags, name string) (api.Job, error) {
	list, err := cl.Jobs(ctx)
	if err != nil {
		return api.Job{}, err
	}
	i := slices.IndexFunc(list, func(j api.Job) bool {
		return j.State == api.JobStopped && !j.DryRun && j.Undo == nil && j.File.Name == filepath.Base(name)
	})
	if i < 0 {
		return api.Job{}, cli.Usage("--resume", "no import of %s was interrupted at this node; `tradepost job list` shows those it has", filepath.Base(name))
	}
	hash, err := hash(c, name)
	switch {
	case err != nil:
		return api.Job{}, err
	case hash != list[i].File.SHA256:
		return api.Job{}, cli.Usage("--resume", "%s has changed since the import began; import it without --resume, which makes no record twice", name)
	case !sameSpec(list[i].Spec, o.spec):
		return api.Job{}, cli.Usage("--resume", "the import began with another entity or other flags; repeat that command, or leave --resume out to start over")
	}
	return cl.TurnJob(ctx, list[i].ID, "resume")
}

func hash(c *cli.Env, name string) (string, error) {
	f, err := c.Open(name)
	if err != nil {
		return "", cli.Failed("import", name, err)
	}
	defer f.Close()
	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return "", cli.Failed("import", name, err)
	}
	return hex.EncodeToString(h.Sum(nil)), nil
}

func failedName(name string) string { return name + ".failed.csv" }

// tellFinding says how the file was understood, where a person may know better.
func tellFinding(c *cli.Env, job api.Job, name string) {
	if job.Found == nil {
		return
	}
	for _, guess := range job.Found.Guesses {
		c.Note("%s", guess)
	}
	for _, o := range job.Found.LeftOut {
		c.Note("left out, %s", o.Text(name))
	}
	if homeless := job.Found.Homeless; homeless != nil {
		var out []string
		for _, o := range homeless {
			out = append(out, o.Text(name))
		}
		c.Note(`left out, %s (--map "%s=FIELD" gives them a field)`, strings.Join(out, ", "), homeless[0].What)
	}
}

// follow shows how far a job is until it ends. Being interrupted stops the job.
func follow(ctx context.Context, c *cli.Env, cl *client.Client, job api.Job) (api.Job, error) {
	rows := 0
	if job.Found != nil {
		rows = job.Found.Rows
	}
	if job.Mass != nil {
		rows = job.Mass.Matched
	}
	bar := bar(c, rows)
	defer bar.Finish()
	for job.State.Active() {
		next, err := cl.Job(ctx, job.ID, followEvery)
		if ctx.Err() != nil {
			if _, err := cl.TurnJob(context.WithoutCancel(ctx), job.ID, "cancel"); err != nil {
				return job, err
			}
			ctx = context.WithoutCancel(ctx)
			continue
		}
		if err != nil {
			return job, err
		}
		job = next
		bar.Set(job.Counts.Rows())
	}
	return job, nil
}

// followEvery is how often the progress is shown.
const followEvery = 500 * time.Millisecond

// bar shows progress to a person at a terminal.
func bar(c *cli.Env, rows int) *progressbar.ProgressBar {
	if !c.StderrTTY {
		return progressbar.DefaultSilent(int64(rows))
	}
	return progressbar.NewOptions(rows, progressbar.OptionSetWriter(c.Stderr), progressbar.OptionShowCount(), progressbar.OptionShowIts(),
		progressbar.OptionSetItsString("rows"), progressbar.OptionSetWidth(30), progressbar.OptionThrottle(100*time.Millisecond), progressbar.OptionClearOnFinish())
}
