package access

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm/privacy"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

func personCommand(c *cli.Env) *cobra.Command {
	return cli.Grouped(&cobra.Command{Use: "privacy", Short: "Manage data subject requests and retention",
		Long: `Handle data subject requests: find, export or erase a person's data. These commands
require a role that can create erasures, such as the data protection officer's. See
docs/privacy.md.`},
		personFind(c), personExport(c), personErase(c), personReceipt(c), personRetention(c))
}

func personFind(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "find TEXT", Short: "Find a person by email address, phone number or name", Args: cli.Want("TEXT"),
		Long: `List the contacts and leads with the given email address, phone number or full name,
including those in the recycle bin. A branch searches only the records that it holds.`,
		Example: `  tradepost privacy find anna@example.com`,
		RunE: func(cmd *cobra.Command, args []string) error {
			api, err := c.Client()
			if err != nil {
				return err
			}
			found, err := api.FindPerson(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			return c.Print(cli.List(found.Items), func(w io.Writer) { somebodies(found.Items).Render(w) })
		}}
}

func somebodies(list []api.Somebody) *cli.Grid {
	g := cli.Columns("person", "name", "email", "created", "state")
	g.Whole = true
	for _, p := range list {
		state := map[bool]string{true: "deleted"}[p.Deleted]
		if p.Erased {
			state = "erased, name retained"
		}
		g.Add(p.Entity+":"+p.ID, p.Title, p.Email, p.Since.Local().Format(time.DateOnly), state)
	}
	return g
}

func personExport(c *cli.Env) *cobra.Command {
	var to string
	cmd := &cobra.Command{Use: "export PERSON…", Short: "Export all data about a person", Args: cobra.MinimumNArgs(1),
		Long: `Export all data about a person: their own records and the records about them, when and
from whom the data was collected, previous values, consents, and who accessed the data on
this node. PERSON is a value from "tradepost privacy find", such as contact:ID. Pass
several if they are the same person.

With --to, write a ZIP archive with a JSON file and CSV files. Review it before you send
it, and remove any data about other people.`,
		Example: `  tradepost privacy export contact:01890f3e-7c5a-7d2b-8e4f-0123456789ab --to anna.zip`}
	cmd.Flags().StringVar(&to, "to", "", "ZIP file to write")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		api, err := c.Client()
		if err != nil {
			return err
		}
		x, err := api.ExportPerson(cmd.Context(), args)
		if err != nil {
			return err
		}
		if to != "" {
			if err := writeExport(c, to, x); err != nil {
				return cli.Failed("write export", to, err)
			}
			c.Note("Wrote %s to %s.", cli.Count(len(x.Records), "record"), to)
			return nil
		}
		return c.Print(cli.One(x), func(w io.Writer) {
			g := cli.Columns("kind", "field", "value", "collected", "source")
			g.Whole = true
			for _, t := range x.Records {
				for _, f := range t.Fields {
					g.Add(t.Kind, f.Label, f.Value, t.Since.Local().Format(time.DateOnly), t.From)
				}
			}
			g.Render(w)
			g = cli.Columns("accessed by", "action", "count", "last access")
			g.Whole = true
			for _, l := range x.Seen {
				g.Add(l.Actor, l.Action, l.Times, l.Last.Local().Format("2006-01-02 15:04"))
			}
			fmt.Fprintf(w, "\nAccess log of %s:\n", x.Node)
			g.Render(w)
		})
	}
	return cmd
}

// writeExport writes x as a ZIP archive to the path to.
func writeExport(c *cli.Env, to string, x privacy.Export) error {
	text, err := json.MarshalIndent(x, "", "  ")
	if err != nil {
		return err
	}
	var table, seen, out bytes.Buffer
	if err := x.WriteCSV(&table); err != nil {
		return err
	}
	if err := x.WriteSeen(&seen); err != nil {
		return err
	}
	z := zip.NewWriter(&out)
	for _, f := range []struct {
		name string
		text []byte
	}{{"person.json", append(text, '\n')}, {"person.csv", table.Bytes()}, {"seen_by.csv", seen.Bytes()}} {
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
	f, err := c.Create(to)
	if err != nil {
		return err
	}
	_, err = f.Write(out.Bytes())
	return errors.Join(err, f.Close())
}

func personErase(c *cli.Env) *cobra.Command {
	ask, confirm := api.Forgetting{}, false
	cmd := &cobra.Command{Use: "erase PERSON…", Short: "Preview or perform the erasure of a person's data", Args: cobra.MinimumNArgs(1),
		Long: `Preview the erasure of a person's data: which records would be erased, and which would be
retained, why and until when. Pass --confirm on a master to erase the data on every node.
This cannot be undone.

Documents that must be kept by law retain their name and address, as the retention rules
specify. The masters erase them automatically when the retention period ends. An open
case, an order in progress or an unpaid invoice blocks the erasure unless you pass
--force.`,
		Example: `  tradepost privacy erase contact:01890f3e-7c5a-7d2b-8e4f-0123456789ab
  tradepost privacy erase contact:01890f3e-7c5a-7d2b-8e4f-0123456789ab --reason "written request of March 3" --confirm`}
	f := cmd.Flags()
	f.StringVar(&ask.Reason, "reason", "", "reason to print on the receipt; do not include names")
	f.BoolVar(&ask.Force, "force", false, "erase even if there are open cases, orders or invoices")
	f.BoolVar(&confirm, "confirm", false, "perform the erasure instead of previewing it")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ask.Of, ask.Preview = args, !confirm
		cl, err := c.Client()
		if err != nil {
			return err
		}
		done, err := cl.ErasePerson(cmd.Context(), ask)
		if err != nil {
			return err
		}
		for _, b := range done.Blocks {
			c.Note("Still open: %s %s: %s.", b.Entity, b.Title, b.Why)
		}
		for _, a := range done.Alike {
			c.Note("Possible match, not included: %s:%s %s. Add it to the command if it is the same person.", a.Entity, a.ID, a.Title)
		}
		for _, id := range done.Erasures {
			c.Note("Erased. Run `tradepost privacy receipt %s` to see which nodes have confirmed.", id)
		}
		if !confirm {
			c.Note("This was a preview. Pass --confirm to erase the data.")
		}
		return c.Print(cli.One(done), func(w io.Writer) {
			g := cli.Columns("record", "title", "outcome", "until", "reason")
			g.Whole = true
			for _, r := range done.Records {
				g.Add(r.Entity+":"+r.ID, r.Title, r.Fate, r.Until, r.Why)
			}
			g.Render(w)
		})
	}
	return cmd
}

func personReceipt(c *cli.Env) *cobra.Command {
	var verify, ca string
	cmd := &cobra.Command{Use: "receipt [ERASURE]", Short: "Print or verify the signed receipt of an erasure", Args: cli.Want("[ERASURE]"),
		Long: `Print the receipt of an erasure, signed by the node that issues it. The receipt lists when
each node confirmed the erasure, which nodes are still pending, and what is retained until
when. It does not name the erased person.

With --verify, check a receipt on any machine that has the cluster's ca.crt.`,
		Example: `  tradepost privacy receipt 01890f3e-7c5a-7d2b-8e4f-0123456789ab >receipt.txt
  tradepost privacy receipt --verify receipt.txt --ca ca.crt`}
	cmd.Flags().StringVar(&verify, "verify", "", "verify this receipt file without contacting a node")
	cmd.Flags().StringVar(&ca, "ca", "ca.crt", "CA certificate of the cluster")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if verify != "" {
			return verifyReceipt(c, verify, ca)
		}
		if len(args) == 0 {
			return cli.Usage("ERASURE", "an erasure ID is required; run `tradepost record list erasure` to find it")
		}
		api, err := c.Client()
		if err != nil {
			return err
		}
		r, err := api.PersonReceipt(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		return c.Print(cli.One(r), func(w io.Writer) { io.WriteString(w, r.Signed) })
	}
	return cmd
}

// verifyReceipt checks that a node of the cluster has signed the receipt in a file.
func verifyReceipt(c *cli.Env, file, ca string) error {
	text, err := c.ReadFile(file)
	if err != nil {
		return cli.Failed("check receipt", file, err)
	}
	authority, err := auth.ReadCACert(ca)
	if err != nil {
		return err
	}
	said, signer, err := auth.OpenStatement(text, authority)
	if err != nil {
		return err
	}
	state := ""
	for line := range strings.Lines(said) {
		if s, ok := strings.CutPrefix(line, "state: "); ok {
			state = strings.TrimSpace(s)
		}
	}
	return c.Print(cli.One(map[string]string{"signer": signer, "state": state}), func(w io.Writer) {
		fmt.Fprintf(w, "signed by %s\nstate: %s\n", signer, cli.Cell(state))
	})
}

func personRetention(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "retention", Short: "Preview the effect of each retention rule", Args: cli.Want(),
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
			due, err := api.Retention(cmd.Context())
			if err != nil {
				return err
			}
			return c.Print(cli.List(due.Items), func(w io.Writer) {
				g := cli.Columns("rule", "entity", "action", "active", "records", "retained", "examples")
				g.Whole = true
				for _, d := range due.Items {
					var such []string
					for _, r := range d.First {
						such = append(such, r.Title)
					}
					g.Add(d.Rule, d.Entity, d.Action, d.Active, d.Count, d.Held, strings.Join(such, ", "))
				}
				g.Render(w)
			})
		}}
}
