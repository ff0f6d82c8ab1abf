package data

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// maxHits is how many records a node names at most.
const maxHits = 100

func searchCommand(c *cli.Env) *cobra.Command {
	var entities []string
	var limit int
	cmd := &cobra.Command{
		Use: "search WORD...", Short: "Find records by words or a telephone number", Args: cli.Want("WORD..."),
		Long: `Find records in which each word begins some word of a name, a number, a note or
another searchable field. Accents do not matter, nor how a telephone number is
written. Where nothing is found, one letter of a word may be wrong.`,
		Example: `  tradepost search hausler --entity account,contact
  tradepost search 020 7946 0199`,
	}
	cmd.Flags().StringSliceVar(&entities, "entity", nil, "entities to look in (default: all)")
	cmd.Flags().IntVar(&limit, "limit", 20, "records at most, up to 100")
	c.CompleteFlag(cmd, "entity", cli.EntityNames)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if limit < 1 || limit > maxHits {
			return cli.Usage("--limit", "%d is not from 1 to %d", limit, maxHits)
		}
		api, err := c.Client()
		if err != nil {
			return err
		}
		hits, err := api.Search(cmd.Context(), strings.Join(args, " "), entities, limit)
		if err != nil {
			return err
		}
		g := cli.Columns("entity", "id", "title")
		for _, h := range hits {
			g.Add(h.Entity, h.ID, h.Title)
		}
		return c.Print(cli.List(hits), g.Render)
	}
	return cmd
}
