package channel

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
)

func campaignCommand(c *cli.Env) *cobra.Command {
	var to string
	sendTest := func(campaigns client.Campaigns, ctx context.Context, id string, w client.Wait) (client.EditResult, error) {
		return campaigns.Test(ctx, id, to, w)
	}
	test := campaignEdit(c, "test", "Send a test email in each language of the template", sendTest)
	test.Flags().StringVar(&to, "to", "", "address that gets the test")
	test.Example += " --to ana@example.com"

	var at time.Time
	start := func(campaigns client.Campaigns, ctx context.Context, id string, w client.Wait) (client.EditResult, error) {
		audience, err := campaigns.Audience(ctx, id)
		if err != nil {
			return client.EditResult{}, err
		}
		for _, warning := range audienceWarnings(audience) {
			c.Note("%s", warning)
		}
		return campaigns.Send(ctx, id, at, w)
	}
	send := campaignEdit(c, "send", "Send a campaign now or later, or resume it after a pause", start)
	send.Flags().TimeVar(&at, "at", time.Time{}, []string{time.RFC3339}, "when to start, in RFC 3339 format")

	return cli.CommandGroup(&cobra.Command{Use: "campaign", Short: "Send email to a segment of contacts or leads",
		Long: "Send email to a segment of contacts or leads. CAMPAIGN is a name or an ID.\n" +
			"Use `tradepost record` for the objects campaign, campaign_member and suppression.",
		Example: "  tradepost record list campaign"},
		campaignCreate(c),
		campaignShow(c), test, send,
		campaignEdit(c, "pause", "Pause a campaign", client.Campaigns.Pause),
		campaignEdit(c, "cancel", "Cancel a campaign and skip its pending members", client.Campaigns.Cancel))
}

func campaignCreate(c *cli.Env) *cobra.Command {
	cmd := &cobra.Command{Use: "create NAME", Short: "Create a draft campaign", Args: cli.WantArgs("NAME"),
		Example: "  tradepost channel campaign create Spring --template Newsletter --view Buyers"}
	flags := cmd.Flags()
	audience := flags.String("audience", "contact", "contact or lead")
	view := flags.String("view", "", "saved view whose filter is copied")
	filter := flags.String("filter", "", "filter for the audience; all records by default")
	exclude := flags.String("exclude", "", "filter for the records to leave out")
	template := flags.String("template", "", "name of the message template")
	purpose := flags.String("purpose", "newsletter", "purpose to which recipients must have consented; empty if no consent is needed")
	sender := flags.String("from", "", "address of the shared mailbox that sends it; the company's address by default")
	senderName := flags.String("from-name", "", "sender's name that recipients see")
	replyTo := flags.String("reply-to", "", "address for replies; the sender by default")
	limit := flags.Int("hourly-limit", 0, "most emails per hour; 0 for no limit")
	cmd.MarkFlagsMutuallyExclusive("view", "filter")
	var wait cli.WaitFlag
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return cli.RunEdit(c, cmd, &wait, func(ctx context.Context, cl *client.Client, w client.Wait) (out client.EditResult, err error) {
			if *view != "" {
				if *filter, err = filterOfView(ctx, cl, *audience, *view); err != nil {
					return out, err
				}
			}
			fields := api.Fields{
				"name":        args[0],
				"audience":    *audience,
				"filter":      *filter,
				"exclude":     *exclude,
				"template":    *template,
				"purpose":     *purpose,
				"reply_to":    *replyTo,
				"sender":      *sender,
				"sender_name": *senderName,
			}
			if *limit != 0 {
				fields["hourly_limit"] = *limit
			}
			if out, err = cl.Records().Create(ctx, "campaign", fields, w); err != nil || *purpose != "" {
				return out, err
			}
			// An empty field of a new record gets its default.
			return cl.Records().Patch(ctx, "campaign", out.Item.ID, "", api.Fields{"purpose": nil}, w)
		})
	}
	return cmd
}

func filterOfView(ctx context.Context, cl *client.Client, entity, name string) (string, error) {
	views, err := cl.Views().List(ctx, entity)
	if err != nil {
		return "", err
	}
	for _, v := range views {
		if v.ID == name || crm.FoldText(v.Name) == crm.FoldText(name) {
			return v.Filter, nil
		}
	}
	return "", &crm.Error{Code: crm.CodeNotFound, Item: "--view", Message: fmt.Sprintf("you have no view of %s named %q", entity, name)}
}

func findCampaign(ctx context.Context, cl *client.Client, name string) (id string, _ error) {
	if _, err := crm.ParseRecordID(name); err == nil {
		return name, nil
	}
	page, _, err := cl.Records().Page(ctx, "campaign", client.Query{Filter: "name == " + query.Literal(crm.TextValue(name)), Limit: 2})
	switch {
	case err != nil:
		return "", err
	case len(page.Items) == 0:
		return "", &crm.Error{Code: crm.CodeNotFound, Item: name, Message: "no campaign has this name; see `tradepost record list campaign`"}
	case len(page.Items) > 1:
		return "", cli.UsageError(name, "several campaigns have this name; pass an ID")
	}
	return page.Items[0].ID, nil
}

func namedCampaignCommand(verb, short string) *cobra.Command {
	return &cobra.Command{Use: verb + " CAMPAIGN", Short: short, Args: cli.WantArgs("CAMPAIGN"), Example: "  tradepost channel campaign " + verb + " Spring"}
}

func campaignEdit(
	c *cli.Env, verb, short string,
	edit func(client.Campaigns, context.Context, string, client.Wait) (client.EditResult, error),
) *cobra.Command {
	cmd := namedCampaignCommand(verb, short)
	var wait cli.WaitFlag
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return cli.RunEdit(c, cmd, &wait, func(ctx context.Context, cl *client.Client, w client.Wait) (client.EditResult, error) {
			id, err := findCampaign(ctx, cl, args[0])
			if err != nil {
				return client.EditResult{}, err
			}
			return edit(cl.Campaigns(), ctx, id, w)
		})
	}
	return cmd
}

// campaignOutput is the output of "campaign show".
type campaignOutput struct {
	Status    string                `json:"status"`
	LastError string                `json:"last_error,omitempty"`
	Audience  *api.CampaignAudience `json:"audience,omitempty"` // until sending starts
	Results   api.CampaignResults   `json:"results"`
}

func campaignShow(c *cli.Env) *cobra.Command {
	cmd := namedCampaignCommand("show", "Show who would get a campaign, and its deliveries, responses and revenue")
	cmd.RunE = cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) error {
		id, err := findCampaign(ctx, cl, args[0])
		if err != nil {
			return err
		}
		campaign, _, err := cl.Records().Get(ctx, "campaign", id, client.ReadOptions{})
		if err != nil {
			return err
		}
		out := campaignOutput{Status: campaign.Text(field.Status), LastError: campaign.Text(field.LastError)}
		if out.Results, err = cl.Campaigns().Results(ctx, id); err != nil {
			return err
		}
		counts := []cli.Aggregate{out.Results}
		if out.Status == "draft" || out.Status == "scheduled" {
			audience, err := cl.Campaigns().Audience(ctx, id)
			if err != nil {
				return err
			}
			out.Audience, counts = &audience, append(counts, audience)
		}
		cli.NoteBasis(c, counts...)
		return c.Print(cli.NewDetail(out), out.write)
	})
	return cmd
}

func (out campaignOutput) write(w io.Writer) {
	fmt.Fprintln(w, "status:", out.Status)
	if out.LastError != "" {
		fmt.Fprintln(w, "last error:", cli.Sanitize(out.LastError))
	}
	if out.Audience != nil {
		writeAudience(w, *out.Audience)
	}
	if r := out.Results; out.Audience == nil || r.Members+r.Leads+r.Opportunities > 0 {
		fmt.Fprintln(w)
		writeCampaignResults(w, r)
	}
}

func writeAudience(w io.Writer, a api.CampaignAudience) {
	fmt.Fprintf(w, "recipients: %d\nskipped: %d\n", a.Recipients, a.Total-a.Recipients)
	writeSkipReasons(w, a.Skipped)
	for _, warning := range audienceWarnings(a) {
		fmt.Fprintln(w, warning)
	}
}

func audienceWarnings(a api.CampaignAudience) (out []string) {
	if len(a.SitesBehind) > 0 {
		out = append(out, "opt-outs may be missing from branches that are not up to date: "+strings.Join(a.SitesBehind, ", "))
	}
	if len(a.BrokenLinks) > 0 {
		out = append(out, fmt.Sprintf("the links %q will not work; use a full web address or {{ unsubscribe_link }}", a.BrokenLinks))
	}
	return out
}

func writeSkipReasons(w io.Writer, counts map[string]int) {
	for _, reason := range slices.Sorted(maps.Keys(counts)) {
		fmt.Fprintf(w, "  %s: %d\n", reason, counts[reason])
	}
}

func writeCampaignResults(w io.Writer, r api.CampaignResults) {
	fmt.Fprintf(w, "members: %d\n", r.Members)
	for _, status := range []string{"pending", "sent", "failed", "unknown", "skipped"} {
		fmt.Fprintf(w, "%s: %d\n", status, r.Statuses[status])
	}
	writeSkipReasons(w, r.Skipped)
	fmt.Fprintf(w, "replied: %d\nbounced: %d\nunsubscribed: %d\ncomplained: %d\n", r.Replied, r.Bounced, r.Unsubscribed, r.Complained)
	fmt.Fprintf(w, "leads: %d\nopportunities: %d\nwon: %d\n", r.Leads, r.Opportunities, r.Won)
	for _, sum := range r.Revenue {
		fmt.Fprintln(w, "revenue:", strings.TrimSpace(cli.GroupDigits(sum.Amount)+" "+sum.Currency))
	}
}
