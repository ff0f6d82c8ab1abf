package data

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// maxHits is the maximum number of search results that a node returns.
const maxHits = 100

func searchCommand(c *cli.Env) *cobra.Command {
	var entities []string
	var limit int
	cmd := &cobra.Command{
		Use: "search WORD...", Short: "Search records by text or phone number", Args: cli.WantArgs("WORD..."),
		Long: `Search names, numbers, notes and other searchable fields. Each WORD must match the
beginning of a word in the record, or any part of a word in Chinese, Japanese, Korean or
Thai. Exact name matches are listed first. Accents and phone number formatting are ignored.
A phone number without a country code uses the site's. If nothing matches, the search
allows one wrong letter in a word.`,
		Example: `  tradepost record search hausler --entity account,contact
  tradepost record search 020 7946 0199`,
	}
	cmd.Flags().StringSliceVar(&entities, "entity", nil, "entities to search (default: all)")
	cmd.Flags().IntVar(&limit, "limit", 20, "maximum number of results, at most 100")
	c.CompleteFlagFromNode(cmd, "entity", cli.CompleteEntityNames)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if limit < 1 || limit > maxHits {
			return cli.UsageError("--limit", "must be between 1 and %[2]d, got %[1]d", limit, maxHits)
		}
		api, err := c.Client()
		if err != nil {
			return err
		}
		hits, err := api.Records().Search(cmd.Context(), strings.Join(args, " "), entities, limit)
		if err != nil {
			return err
		}
		g := cli.NewGrid("entity", "id", "title")
		for _, h := range hits {
			g.Add(h.Entity, h.ID, h.Title)
		}
		return c.Print(cli.NewListing(hits), g.Render)
	}
	return cmd
}
