package data

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

type revealOutput struct {
	SchemaVersion int `json:"schema_version"`
	api.RevealResponse
}

func recordReveal(c *cli.Env) *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use:               "reveal ENTITY ID|NAME FIELD",
		Short:             "Show the value of an encrypted field",
		Args:              cli.WantArgs("ENTITY", "ID", "FIELD"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteEntityNames),
		Long: `Decrypt and print an encrypted field of a record. Your role needs the reveal permission.
The access and your reason are written to the audit log before the value is shown.`,
		Example: `  tradepost record reveal contact 0197a3c4-0000-7000-8000-000000000001 national_id --reason "passport check, case 4711"`,
	}
	cmd.Flags().StringVar(&reason, "reason", "", "reason to record in the audit log (required)")
	if err := cmd.MarkFlagRequired("reason"); err != nil {
		panic(err)
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		cl, err := c.Client()
		if err != nil {
			return err
		}
		if err := cli.ResolveNames(cmd.Context(), cl, args[0], args[1:2]); err != nil {
			return err
		}
		value, err := cl.Records().Reveal(cmd.Context(), args[0], args[1], args[2], reason)
		if err != nil {
			return err
		}
		output := revealOutput{cli.SchemaVersion, api.RevealResponse{ID: args[1], Field: args[2], Value: value}}
		return c.Print(output, func(w io.Writer) { fmt.Fprintln(w, cli.Cell(value)) })
	}
	return cmd
}
