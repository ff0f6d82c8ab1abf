package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tradepost-crm/tradepost/app/fleet/officeplan"
	"github.com/tradepost-crm/tradepost/app/fleet/officeplan/report"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/planfile"
	"github.com/tradepost-crm/tradepost/fleet/topology"
)

// isOfficeList reports whether the named file is a list of offices rather than a placement spec. Workbooks
// count, so that they get an error that says how to export them.
func isOfficeList(name string) bool {
	return slices.Contains([]string{".csv", ".tsv", ".xlsx", ".ods"}, strings.ToLower(filepath.Ext(name)))
}

// officeFlags are the flags for planning from a list of offices.
type officeFlags struct {
	officeplan.Options
	report string
}

var (
	officeFlagNames = []string{"currency", "node-cost", "hourly-cost", "requests", "masters", "nodes", "report"}
	specFlagNames   = []string{"rtt", "demand", "fleet"}
	currencyCode    = regexp.MustCompile(`^[A-Z]{3}$`)
)

func (o *officeFlags) register(f *pflag.FlagSet) {
	d := officeplan.Defaults()
	f.StringVar(&o.Currency, "currency", d.Currency, "office list: currency of all costs; any but EUR needs --node-cost and --hourly-cost")
	f.Float64Var(&o.NodeCost, "node-cost", d.NodeCost, "office list: monthly cost of a node where the list gives none")
	f.Float64Var(&o.HourlyCost, "hourly-cost", d.HourlyCost, "office list: cost of an hour that a person spends waiting")
	f.IntVar(&o.Requests, "requests", d.Requests, "office list: round trips that a person waits for on a working day")
	f.IntVar(&o.Masters, "masters", 0, "office list: number of masters (default: 3, or 1 for fewer than 3 cities)")
	f.IntVar(&o.Nodes, "nodes", 0, "office list: number of nodes, including masters (default: the recommended number)")
	f.StringVar(&o.report, "report", "", `office list: file for the HTML report, or "none" (default: NAME-plan.html for NAME.csv)`)
}

func (o *officeFlags) validate(f *pflag.FlagSet) error {
	defaultCurrency := officeplan.Defaults().Currency
	switch {
	case !currencyCode.MatchString(o.Currency):
		return cli.UsageError("--currency", "invalid value %q: must be a code such as EUR or USD", o.Currency)
	case o.Currency != defaultCurrency && (!f.Changed("node-cost") || !f.Changed("hourly-cost")):
		return cli.UsageError("--currency", "the default costs are in %s: pass both --node-cost and --hourly-cost in %s",
			defaultCurrency, o.Currency)
	case !(o.NodeCost >= 0) || math.IsInf(o.NodeCost, 1):
		return cli.UsageError("--node-cost", "invalid value %v: must be 0 or greater", o.NodeCost)
	case !(o.HourlyCost > 0) || math.IsInf(o.HourlyCost, 1):
		return cli.UsageError("--hourly-cost", "invalid value %v: must be greater than 0", o.HourlyCost)
	case o.Requests < 1:
		return cli.UsageError("--requests", "invalid value %d: must be 1 or greater", o.Requests)
	case !slices.Contains([]int{0, 1, 3, 5, 7}, o.Masters):
		return cli.UsageError("--masters", "invalid value %d: must be 1, 3, 5 or 7", o.Masters)
	}
	return nil
}

// rejectFlags returns an error if one of the named flags was passed. They apply only to the given kind of file.
func rejectFlags(cmd *cobra.Command, names []string, kind string) error {
	if i := slices.IndexFunc(names, cmd.Flags().Changed); i >= 0 {
		return cli.UsageError("--"+names[i], "applies only to %s", kind)
	}
	return nil
}

// planOffices plans from the named list of offices, and saves the plan to the file named to, if any.
func planOffices(ctx context.Context, c *cli.Env, name, to string, flags officeFlags, p planFlags) error {
	list, err := readOfficeList(c, name, flags.Currency)
	if err != nil {
		return err
	}
	keepHeadOffice(ctx, c, list)
	limited, cancel := context.WithTimeout(ctx, p.timeLimit)
	defer cancel()
	plan, err := officeplan.Make(limited, list, flags.Options)
	if err := planningError(ctx, name, err); err != nil {
		return err
	}
	if flags.report == "" {
		flags.report = strings.TrimSuffix(name, filepath.Ext(name)) + "-plan.html"
	}
	next := "To apply this plan, save it with --save plan.json, then run: tradepost apply plan.json"
	if to != "" {
		if err := savePlan(c, to, plan); err != nil {
			return err
		}
		next = "To apply this plan to a running cluster: tradepost apply " + to
	}
	if flags.report != "none" {
		page, err := report.Render(plan, filepath.Base(name), c.Now())
		if err == nil {
			err = c.WriteFile(flags.report, page, 0o644)
		}
		if err != nil {
			return cli.LocalError("write", flags.report, err)
		}
		next = "Wrote the report to " + flags.report + ". " + next
	}
	defer c.Note("%s", next)
	return printOfficePlan(c, plan)
}

// headOfficeTimeout limits the wait for a cluster, which a plan does not need.
const headOfficeTimeout = 5 * time.Second

// keepHeadOffice uses the cluster's head office if the list marks none and the user has a token for a cluster.
func keepHeadOffice(ctx context.Context, c *cli.Env, list *officeplan.List) {
	if list.MarksHeadOffice() {
		return
	}
	cl, err := c.Client()
	if err != nil || cl.Token == "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, headOfficeTimeout)
	defer cancel()
	const fallback = "The plan takes the largest office as the head office; to choose another, add the column head office."
	if cluster, err := cl.Placement().PlannerInput(ctx); err != nil {
		c.Note("Cannot ask %s for its head office: %s. %s", cl.BaseURL, cli.Sanitize(err.Error()), fallback)
	} else if !list.KeepHeadOffice(cluster) {
		c.Note("No office in the list has a master of the cluster at %s. %s", cl.BaseURL, fallback)
	}
}

// readOfficeList reads a list of offices, and prints every problem in it.
func readOfficeList(c *cli.Env, name, currency string) (*officeplan.List, error) {
	b, err := cli.ReadInput(c, name, 1<<20)
	if err != nil {
		return nil, err
	}
	list, err := officeplan.Read(b, currency)
	if problems, ok := errors.AsType[officeplan.Problems](err); ok {
		for _, p := range problems {
			c.Note("%s:%d: %s", name, p.Line, p.Message)
		}
		return nil, cli.UsageError(name, "found %s; no plan was made", cli.FormatCount(len(problems), "problem"))
	}
	return list, err
}

func printOfficePlan(c *cli.Env, p *officeplan.Plan) error {
	return c.Print(cli.NewDetail(p), func(w io.Writer) {
		fmt.Fprintf(w, "%s. Costs are in %s per month.\n\n", p.Title(), cli.Sanitize(p.Options.Currency))
		showOfficeFrontier(w, p)
		fmt.Fprintf(w, "%s\n\n%s\n%s\n\n", p.FrontierLegend(), cli.Sanitize(p.Recommendation()), cli.Sanitize(p.Masters()))
		showOffices(w, p)
		showList(w, "Assumptions", p.Assumptions)
		showList(w, "How the list was read", p.Notes)
	})
}

func showOfficeFrontier(w io.Writer, p *officeplan.Plan) {
	g := cli.NewGrid("nodes", "hosting", "waiting", "total", "mean", "worst", "cities")
	g.RightAligned, g.NoTruncate = []int{0, 1, 2, 3, 4, 5}, true
	for i, f := range p.Frontier {
		nodes := fmt.Sprint(len(f.Nodes))
		if f.Gap > 0 {
			nodes += "*"
		}
		if len(f.Nodes) == len(p.Nodes) {
			nodes = "> " + nodes
		}
		g.Add(nodes, officeplan.FormatAmount(f.Hosting), officeplan.FormatAmount(f.Waiting), officeplan.FormatAmount(f.Total()),
			officeplan.FormatMillis(f.MeanMillis, f.MeanEstimated), officeplan.FormatMillis(f.WorstMillis, f.WorstEstimated), p.Change(i))
	}
	g.Render(w)
}

func showOffices(w io.Writer, p *officeplan.Plan) {
	g := cli.NewGrid("office", "country", "people", "node", "cost", "served by", "round trip", "works offline", "holds")
	g.RightAligned, g.NoTruncate = []int{2, 4, 6}, true
	for _, o := range p.Offices {
		roles, cost := p.NodesIn(o.Name)
		amount := ""
		if roles != "" {
			amount = officeplan.FormatAmount(cost)
		}
		g.Add(o.ShortName(), o.Country, o.People, roles, amount, o.ServedBy, o.RoundTrip(), o.OfflineText(), o.DataText())
	}
	g.Render(w)
	fmt.Fprintln(w, planfile.OutcomeLegend)
}

func showList(w io.Writer, title string, items []string) {
	if len(items) > 0 {
		fmt.Fprintf(w, "\n%s:\n", title)
	}
	for _, item := range items {
		fmt.Fprintf(w, "- %s\n", cli.Sanitize(item))
	}
}

// bindOfficePlan returns the rollout plan that gives the cluster the nodes of a plan for a list of offices.
// If that plan is being applied, it returns the plan of the current rollout.
func bindOfficePlan(
	ctx context.Context, c *cli.Env, cl *client.Client, name string, offices *officeplan.Plan, onlineOnly []string,
) (*planfile.Plan, error) {
	current, err := cl.Placement().Status(ctx, crm.Consistency{})
	if err != nil {
		return nil, err
	}
	if current.State.Active() && current.Reverses == 0 && current.Plan.SpecDigest == offices.Digest() {
		return current.Plan, nil
	}
	cluster, err := cl.Placement().PlannerInput(ctx)
	if err != nil {
		return nil, err
	}
	plan, err := offices.Bind(ctx, cluster, onlineOnly, c.Now())
	if err := planningError(ctx, name, err); err != nil {
		return nil, err
	}
	for _, s := range plan.Steps {
		if s.Action == topology.Remove {
			c.Note("The plan has no place for %s, which will be drained and removed.", s.Site)
		}
	}
	return plan, nil
}
