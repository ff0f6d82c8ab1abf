package analyze

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func scoreCommand(c *cli.Env) *cobra.Command {
	var q api.ScoreQuery
	cmd := &cobra.Command{Use: "score [ENTITY]", Short: "Rank leads, deals or other records by the probability of an outcome", Args: cli.WantArgs("[ENTITY]"),
		Long: "Learn from the closed records that you may read, and rank the open ones with the reasons for each score.\n" +
			"With --model, use the parameters of a saved model instead.",
		Example: `  tradepost analyze score lead
  tradepost analyze score --model lead-score --filter 'rating == "hot"'
  tradepost analyze score account --outcome 'churned == true' --fields industry,number_of_employees`,
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteEntityNames)}
	f := cmd.Flags()
	f.StringVar(&q.Model, "model", "", "name of a saved model")
	f.StringVar(&q.Outcome, "outcome", "", "condition to predict (default: converted for leads, won for opportunities)")
	f.StringVar(&q.Closed, "closed", "", "condition for the records whose outcome is known")
	f.StringVar(&q.Fields, "fields", "", "paths to predict from, separated by commas")
	f.StringVar(&q.Filter, "filter", "", "condition on the records")
	f.StringVar(&q.Date, "date", "", "date field that orders the records for the back-test")
	f.StringVar(&q.Currency, "currency", "", "currency to convert amounts to")
	f.StringVar(&q.AsOf, "as-of", "", "learn only from records up to this `date`")
	f.IntVar(&q.Limit, "limit", 20, "maximum number of records")
	cmd.PreRun = func(_ *cobra.Command, args []string) { q.Entity = cmp.Or(args...) }
	analysis[api.ScoreQuery, api.Scores]{kind: "score", request: client.Analytics.Scores, write: writeScores, rows: scoreRows}.bind(c, cmd, &q)
	return cmd
}

func writeScores(w io.Writer, scores api.Scores) {
	writeMissingRates(w, scores.MissingRates)
	writeScoreEvaluation(w, scores.Evaluation)
	fmt.Fprintf(w, "\nTop %d of %s:\n", len(scores.Items), cli.FormatCount(scores.Total, "open record"))
	g := cli.NewGrid("id", "name", "score", "reasons (percentage points)")
	g.NoTruncate = true
	for _, item := range scores.Items {
		g.Add(item.ID, item.Title, fmt.Sprintf("%.0f%%", 100*item.Score), formatScoreReasons(item.Reasons))
	}
	g.Render(w)
}

func formatScoreReasons(reasons []api.ScoreReason) string {
	var parts []string
	for _, r := range reasons {
		parts = append(parts, fmt.Sprintf("%s: %s (%+.0f)", r.Path, cmp.Or(r.Value, "empty"), 100*r.Effect))
	}
	return strings.Join(parts, ", ")
}

var scoreFieldStatuses = map[string]string{
	"possible_leak": "used; may reveal the outcome",
	"leak":          "excluded: reveals the outcome",
	"no_variation":  "excluded: empty, constant or too varied",
}

func writeScoreEvaluation(w io.Writer, e api.ScoreEvaluation) {
	fmt.Fprintf(w, "Learned from %d records, %.1f%% with the outcome. Cross-validated AUC: %.3f (0.5 is chance).\n%s\n\n",
		e.Records, 100*e.Rate, e.AUC, strings.TrimSpace(formatBacktest(e.Backtest)+" "+e.Note))
	g := cli.NewGrid("field", "importance", "status")
	for _, f := range e.Fields {
		g.Add(f.Path, fmt.Sprintf("%.2f", f.Importance), cmp.Or(scoreFieldStatuses[f.Status], f.Status))
	}
	g.Render(w)
	fmt.Fprintln(w, "\nCalibration:")
	g = cli.NewGrid("records", "predicted", "actual")
	g.RightAligned = []int{0, 1, 2}
	for _, b := range e.Calibration {
		g.Add(b.Records, fmt.Sprintf("%.1f%%", 100*b.Predicted), fmt.Sprintf("%.1f%%", 100*b.Actual))
	}
	g.Render(w)
}
