package access

import (
	"archive/zip"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm/privacy/disclosure"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

func privacyCommand(c *cli.Env) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{Use: "privacy", Short: "Manage data subject requests and retention",
		Long: `Handle data subject requests: find, export or erase a person's data. These commands
require a role that can create erasures, such as the data protection officer's. See
docs/administration/privacy.md.`},
		privacyFind(c), privacyExport(c), privacyErase(c), privacyReceipt(c), privacyRetention(c))
}

func privacyFind(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "find TEXT", Short: "Find a person by email address, phone number or name", Args: cli.WantArgs("TEXT"),
		Long: `List the contacts and leads with the given email address, phone number or full name,
including those in the recycle bin. A branch searches only the records that it holds.`,
		Example: `  tradepost privacy find anna@example.com`,
		RunE: func(cmd *cobra.Command, args []string) error {
			api, err := c.Client()
			if err != nil {
				return err
			}
			people, err := api.Privacy().Find(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			return c.Print(cli.NewListing(people.Items), func(w io.Writer) { personGrid(people.Items).Render(w) })
		}}
}

func personGrid(list []api.Person) *cli.Grid {
	g := cli.NewGrid("person", "name", "email", "created", "state")
	g.NoTruncate = true
	for _, p := range list {
		state := map[bool]string{true: "deleted"}[p.Deleted]
		if p.Erased {
			state = "erased, name retained"
		}
		g.Add(p.Entity+":"+p.ID, p.Title, p.Email, p.CreatedAt.Local().Format(time.DateOnly), state)
	}
	return g
}

func privacyExport(c *cli.Env) *cobra.Command {
	var path string
	var selected, excluded []string
	cmd := &cobra.Command{Use: "export PERSON...", Short: "Export all data about a person", Args: cli.WantArgs("PERSON..."),
		Long: `Export all data about a person: their own records and the records about them, when and
from whom the data was collected, previous values, consents, and who accessed the data on
this node. PERSON is a value from "tradepost privacy find", such as contact:ID. Pass
several values if they refer to the same person.

With --to, write a ZIP archive with a JSON file and CSV files. The names and contact
details of other contacts and leads are masked. Review it before you send it, because free
text can describe people in other ways.`,
		Example: `  tradepost privacy export contact:01890f3e-7c5a-7d2b-8e4f-0123456789ab --to anna.zip`}
	cmd.Flags().StringVar(&path, "to", "", "ZIP file to write")
	cmd.Flags().StringSliceVar(&selected, "select", nil, "IDs of uncertain matches to include, from the preview of an erasure")
	cmd.Flags().StringSliceVar(&excluded, "exclude", nil, "records that are not the person's, as ENTITY:ID")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		api, err := c.Client()
		if err != nil {
			return err
		}
		export, err := api.Privacy().Export(cmd.Context(), args, selected, excluded)
		if err != nil {
			return err
		}
		if export.Withheld > 0 {
			c.Note("Left out %s that your roles may not read. Ask an administrator for the full export.", cli.FormatCount(export.Withheld, "record"))
		}
		if len(selected) == 0 {
			c.Note("Uncertain matches are left out. To add some, pass their IDs from the preview of an erasure to --select.")
		}
		if path != "" {
			if err := writeExport(c, path, export); err != nil {
				return cli.LocalError("write export", path, err)
			}
			c.Note("Wrote %s to %s.", cli.FormatCount(len(export.Records), "record"), path)
			return nil
		}
		return c.Print(cli.NewDetail(export), func(w io.Writer) {
			g := cli.NewGrid("kind", "field", "value", "collected", "source")
			g.NoTruncate = true
			for _, record := range export.Records {
				for _, f := range record.Fields {
					g.Add(record.Kind, f.Label, f.Value, record.CreatedAt.Local().Format(time.DateOnly), record.Source)
				}
			}
			g.Render(w)
			g = cli.NewGrid("accessed by", "action", "count", "last access", "site")
			g.NoTruncate = true
			for _, entry := range export.AccessedBy {
				g.Add(entry.Actor, entry.Action, entry.Count, entry.Last.Local().Format("2006-01-02 15:04"), entry.Site)
			}
			fmt.Fprintf(w, "\nAccess log of %s:\n", export.Node)
			g.Render(w)
			noteCoverage(c, export.Logs)
		})
	}
	return cmd
}

// writeExport writes export to path as a ZIP archive.
func writeExport(c *cli.Env, path string, export disclosure.Export) error {
	text, err := json.MarshalIndent(export, "", "  ")
	if err != nil {
		return err
	}
	var table, accessLog, out bytes.Buffer
	if err := export.WriteCSV(&table); err != nil {
		return err
	}
	if err := export.WriteAccessLog(&accessLog); err != nil {
		return err
	}
	z := zip.NewWriter(&out)
	for _, f := range []struct {
		name string
		text []byte
	}{{"person.json", append(text, '\n')}, {"person.csv", table.Bytes()}, {"accessed_by.csv", accessLog.Bytes()}} {
		w, err := z.Create(f.name)
		if err == nil {
			_, err = w.Write(f.text)
		}
		if err != nil {
			return err
		}
	}
	if err := z.Close(); err != nil {
		return err
	}
	f, err := c.Create(path)
	if err != nil {
		return err
	}
	_, err = f.Write(out.Bytes())
	return errors.Join(err, f.Close())
}

func privacyErase(c *cli.Env) *cobra.Command {
	req, confirm := api.ErasureRequest{}, false
	cmd := &cobra.Command{Use: "erase PERSON...", Short: "Preview or perform the erasure of a person's data", Args: cli.WantArgs("PERSON..."),
		Long: `Preview the erasure of a person's data: which records would be erased, and which would be
retained, why and until when. Pass --confirm on a master to erase the data on every node.
This cannot be undone.

The preview shows each mention of the person in other records. An uncertain match, such as a
name that two people have, is removed only if you pass its ID to --select.

Documents that must be kept by law retain the person's name and address, as the retention
rules specify. The masters erase them automatically when the retention period ends. An
open case, an order in progress or an unpaid invoice blocks the erasure unless you pass
--force.`,
		Example: `  tradepost privacy erase contact:01890f3e-7c5a-7d2b-8e4f-0123456789ab
  tradepost privacy erase contact:01890f3e-7c5a-7d2b-8e4f-0123456789ab --reason "written request of March 3" --confirm`}
	f := cmd.Flags()
	f.StringVar(&req.Reason, "reason", "", "reason to print on the receipt; do not include names")
	f.StringSliceVar(&req.Select, "select", nil, "IDs of uncertain matches from the preview to remove as well")
	f.StringSliceVar(&req.Exclude, "exclude", nil, "records from the preview that are not the person's, as ENTITY:ID")
	f.BoolVar(&req.Force, "force", false, "erase even if there are open cases, orders or invoices")
	f.BoolVar(&confirm, "confirm", false, "perform the erasure instead of previewing it")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		req.Records, req.Preview = args, !confirm
		cl, err := c.Client()
		if err != nil {
			return err
		}
		result, err := cl.Privacy().Erase(cmd.Context(), req)
		if err != nil {
			return err
		}
		for _, b := range result.Blockers {
			c.Note("Still open: %s %s: %s.", b.Entity, b.Title, b.Reason)
		}
		for _, match := range result.PossibleMatches {
			c.Note("Possible match, not included: %s:%s %s. Add it to the command if it is the same person.", match.Entity, match.ID, match.Title)
		}
		for _, id := range result.Erasures {
			c.Note("Erased. Run `tradepost privacy receipt %s` to see which nodes have confirmed.", id)
			c.Note("Earlier backups keep the data and its encryption keys until they expire. A restore erases it again.")
		}
		if !confirm {
			c.Note("This was a preview. Pass --confirm to erase the data.")
		}
		return c.Print(cli.NewDetail(result), func(w io.Writer) {
			g := cli.NewGrid("record", "title", "account", "outcome", "until", "reason")
			g.NoTruncate = true
			for _, r := range result.Records {
				g.Add(r.Entity+":"+r.ID, r.Title, r.Account, r.Outcome, r.Until, r.Reason)
			}
			g.Render(w)
			printMatches(w, result.Records)
		})
	}
	return cmd
}

// printMatches lists the matches of an erasure with their context, grouped by what happens to them.
func printMatches(w io.Writer, records []api.ErasureOutcome) {
	var removed, uncertain, kept []string
	for _, r := range records {
		for _, m := range r.Matches {
			place := r.Entity + ":" + r.ID + " " + cmp.Or(m.Field, "(whole record)")
			if m.Earlier {
				place += " (history)"
			}
			if m.Text != "" {
				place += ": " + cli.Sanitize(m.Before+"["+m.Text+"]"+m.After)
			}
			switch {
			case m.Removed:
				removed = append(removed, place)
			case m.ID != "":
				uncertain = append(uncertain, m.ID+"  "+place+"\n    "+m.Code.Text())
			default:
				kept = append(kept, place+"\n    "+m.Code.Text())
			}
		}
	}
	section := func(title string, lines []string) {
		if len(lines) > 0 {
			fmt.Fprintf(w, "\n%s\n  %s\n", title, strings.Join(lines, "\n  "))
		}
	}
	section("Removed from other records:", removed)
	section("Uncertain, and removed only with --select ID:", uncertain)
	section("Not changed:", kept)
}

func privacyReceipt(c *cli.Env) *cobra.Command {
	var receiptFile, ca string
	cmd := &cobra.Command{Use: "receipt [ERASURE]", Short: "Print or verify the signed receipt of an erasure", Args: cli.WantArgs("[ERASURE]"),
		Long: `Print the receipt of an erasure, signed by the node that issues it. The receipt lists when
each node confirmed the erasure, which nodes are still pending, and what remains and
why. It does not name the erased person.

With --verify, check a receipt on any machine that has the cluster's ca.crt.`,
		Example: `  tradepost privacy receipt 01890f3e-7c5a-7d2b-8e4f-0123456789ab >receipt.txt
  tradepost privacy receipt --verify receipt.txt --ca ca.crt`}
	cmd.Flags().StringVar(&receiptFile, "verify", "", "verify this receipt file without contacting a node")
	cmd.Flags().StringVar(&ca, "ca", "ca.crt", "CA certificate of the cluster")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if receiptFile != "" {
			return verifyReceipt(c, receiptFile, ca)
		}
		if len(args) == 0 {
			return cli.UsageError("ERASURE", "an erasure ID is required; run `tradepost record list erasure` to find it")
		}
		api, err := c.Client()
		if err != nil {
			return err
		}
		r, err := api.Privacy().Receipt(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		return c.Print(cli.NewDetail(r), func(w io.Writer) { _, _ = io.WriteString(w, r.Signed) })
	}
	return cmd
}

// verifyReceipt checks that a node of the cluster has signed the receipt in a file.
func verifyReceipt(c *cli.Env, file, ca string) error {
	text, err := c.ReadFile(file)
	if err != nil {
		return cli.LocalError("check receipt", file, err)
	}
	authority, err := auth.ReadCACert(ca)
	if err != nil {
		return err
	}
	statement, signer, err := auth.OpenStatement(text, authority)
	if err != nil {
		return err
	}
	state := ""
	for line := range strings.Lines(statement) {
		if s, ok := strings.CutPrefix(line, "state: "); ok {
			state = strings.TrimSpace(s)
		}
	}
	return c.Print(cli.NewDetail(map[string]string{"signer": signer, "state": state}), func(w io.Writer) {
		fmt.Fprintf(w, "signed by %s\nstate: %s\n", signer, cli.Cell(state))
	})
}

func privacyRetention(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "retention", Short: "Preview the effect of each retention rule", Args: cli.WantArgs(),
		Example: `  tradepost privacy retention`,
		Long: `For each retention rule, active or not, show how many records are past its retention
period, how many of those another rule retains, and some examples. The masters enforce
only active rules.

To activate a rule, run "tradepost record update retention_rule ID active=true".`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			api, err := c.Client()
			if err != nil {
				return err
			}
			preview, err := api.Privacy().PreviewRetention(cmd.Context())
			if err != nil {
				return err
			}
			return c.Print(cli.NewListing(preview.Items), func(w io.Writer) {
				g := cli.NewGrid("rule", "entity", "action", "active", "records", "retained", "examples")
				g.NoTruncate = true
				for _, rule := range preview.Items {
					var examples []string
					for _, r := range rule.Examples {
						examples = append(examples, r.Title)
					}
					g.Add(rule.Rule, rule.Entity, rule.Action, rule.Active, rule.Count, rule.Retained, strings.Join(examples, ", "))
				}
				g.Render(w)
				for _, rule := range preview.Items {
					if rule.Stopped != "" {
						fmt.Fprintf(w, "\nThe rule %q does not run: %s.\n", rule.Rule, cli.Sanitize(rule.Stopped))
					}
				}
			})
		}}
}
