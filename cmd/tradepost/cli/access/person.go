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
	return cli.Grouped(&cobra.Command{Use: "person", Short: "What is known of somebody, and how it is erased",
		Long: `What to do when somebody asks what is known of them, or wants to be forgotten. These
commands are for whose role may make erasures, as that of the data protection officer.
docs/privacy.md leads through them.`},
		personFind(c), personExport(c), personErase(c), personReceipt(c), personRetention(c))
}

func personFind(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "find TEXT", Short: "Find somebody by e-mail address, telephone number or name", Args: cli.Want("TEXT"),
		Long: `List the contacts and leads that have the e-mail address, the telephone number or the
whole name, also those in the recycle bin. A branch finds only whom it holds.`,
		Example: `  tradepost person find anna@example.com`,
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
	g := cli.Columns("person", "name", "email", "since", "state")
	g.Whole = true
	for _, p := range list {
		state := map[bool]string{true: "deleted"}[p.Deleted]
		if p.Erased {
			state = "erased but for the name"
		}
		g.Add(p.Entity+":"+p.ID, p.Title, p.Email, p.Since.Local().Format(time.DateOnly), state)
	}
	return g
}

func personExport(c *cli.Env) *cobra.Command {
	var to string
	cmd := &cobra.Command{Use: "export PERSON…", Short: "Write down all that is known of somebody, for them", Args: cobra.MinimumNArgs(1),
		Long: `Write down all that is known of somebody: what is in their own records and in those about
them, since when and from whom, what it said before, their consents, and who has looked at
it at this node. PERSON is what tradepost person find shows, such as contact:ID; name more
than one if they are the same person.

--to writes a ZIP archive with one JSON file and tables for a spreadsheet. Look through it
before it leaves: what is said of somebody else does not belong to the person.`,
		Example: `  tradepost person export contact:01890f3e-7c5a-7d2b-8e4f-0123456789ab --to anna.zip`}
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
			g := cli.Columns("kind", "field", "value", "since", "from")
			g.Whole = true
			for _, t := range x.Records {
				for _, f := range t.Fields {
					g.Add(t.Kind, f.Label, f.Value, t.Since.Local().Format(time.DateOnly), t.From)
				}
			}
			g.Render(w)
			g = cli.Columns("seen by", "what", "times", "last")
			g.Whole = true
			for _, l := range x.Seen {
				g.Add(l.Actor, l.Action, l.Times, l.Last.Local().Format("2006-01-02 15:04"))
			}
			fmt.Fprintf(w, "\nAt %s:\n", x.Node)
			g.Render(w)
		})
	}
	return cmd
}

// writeExport writes the archive.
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
	cmd := &cobra.Command{Use: "erase PERSON…", Short: "Show what an erasure would do, or with --confirm erase somebody in every branch", Args: cobra.MinimumNArgs(1),
		Long: `Show record by record what an erasure of somebody would do: what is erased, what stays, why
and until when. With --confirm do it, at a master. There is no way back.

Papers that the law has us keep stay, with the name and address on them, as the retention
rules say; the masters erase those by themselves when their time is over. An open case, an
order under way or an unpaid invoice holds an erasure back unless --force.`,
		Example: `  tradepost person erase contact:01890f3e-7c5a-7d2b-8e4f-0123456789ab
  tradepost person erase contact:01890f3e-7c5a-7d2b-8e4f-0123456789ab --reason "asked by letter of 3 March" --confirm`}
	f := cmd.Flags()
	f.StringVar(&ask.Reason, "reason", "", "why, without a name: it is on the receipt")
	f.BoolVar(&ask.Force, "force", false, "also if something is under way with the person")
	f.BoolVar(&confirm, "confirm", false, "do it")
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
			c.Note("Under way: %s %s: %s.", b.Entity, b.Title, b.Why)
		}
		for _, a := range done.Alike {
			c.Note("May be the same person, and stays: %s:%s %s. Name it too if it is.", a.Entity, a.ID, a.Title)
		}
		for _, id := range done.Erasures {
			c.Note("Done. tradepost person receipt %s says which nodes have forgotten.", id)
		}
		if !confirm {
			c.Note("Nothing is erased yet; --confirm does it.")
		}
		return c.Print(cli.One(done), func(w io.Writer) {
			g := cli.Columns("record", "title", "becomes", "until", "because")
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
	cmd := &cobra.Command{Use: "receipt [ERASURE]", Short: "Print which nodes have forgotten somebody, signed", Args: cli.Want("[ERASURE]"),
		Long: `Print the receipt of an erasure: each node that was there, when it has said that it has
none of it any more, who has yet to say so, and what stays until when. The node that gives it
signs it. It names nobody who was erased.

With --verify check a receipt on any machine that has the cluster's ca.crt.`,
		Example: `  tradepost person receipt 01890f3e-7c5a-7d2b-8e4f-0123456789ab >receipt.txt
  tradepost person receipt --verify receipt.txt --ca ca.crt`}
	cmd.Flags().StringVar(&verify, "verify", "", "check this receipt, and ask no node")
	cmd.Flags().StringVar(&ca, "ca", "ca.crt", "certificate of the cluster")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if verify != "" {
			return verifyReceipt(c, verify, ca)
		}
		if len(args) == 0 {
			return cli.Usage("ERASURE", "say whose receipt; tradepost record list erasure shows all erasures")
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
	return &cobra.Command{Use: "retention", Short: "Show what each retention rule would do now", Args: cli.Want(),
		Long: `Show for each retention rule how many records are older than it says, how many of these
another rule keeps, and the first of them, whether the rule is on or not. The masters carry
out those that are on. Rules are records: tradepost record edit retention_rule ID active=true
switches one on.`,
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
				g := cli.Columns("rule", "entity", "action", "on", "records", "held", "such as")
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
