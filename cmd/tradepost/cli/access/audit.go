package access

import (
	"bufio"
	"context"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/mod/sumdb/note"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

func auditCommand(c *cli.Env) *cobra.Command {
	cmd := &cobra.Command{Use: "audit", Short: "Who saw, changed or exported what at a node",
		Long: `Each node keeps a record of who saw, changed, exported or was refused what there. These
commands read it in the node's directory, or in a copy of that; the node may run.
docs/audit.md says what is in it and what it proves.`}
	cli.Grouped(cmd, auditQuery(c), auditExport(c), auditVerify(c), auditProve(c), auditCosign(c))
	return cmd
}

// auditDir has the flag --dir, and returns the directory of a node.
func auditDir(c *cli.Env, cmd *cobra.Command) func() string {
	dir := cmd.Flags().String("dir", "", "directory of the node (default: $TRADEPOST_DIR or ./tradepost-data)")
	return func() string {
		if *dir != "" {
			return *dir
		}
		if dir, ok := c.Lookup("TRADEPOST_DIR"); ok {
			return dir
		}
		return "tradepost-data"
	}
}

// auditFlags ask for some of the entries.
type auditFlags struct {
	q                    audit.Query
	record, since, until string
}

func (a *auditFlags) register(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&a.q.Actor, "actor", "", "who")
	f.StringVar(&a.record, "record", "", "id of a record that was seen or changed")
	f.StringVar(&a.q.Entity, "entity", "", "of what kind the records were")
	f.StringVar(&a.q.Action, "action", "", "what was done: list, open, export, account.patch; account stands for all that changed one")
	f.StringVar(&a.q.Outcome, "outcome", "", "code of a refusal, such as forbidden; any: whatever was refused")
	f.StringVar(&a.since, "since", "", "from this day or time on, as 2026-03-02 or 2026-03-02T15:04:05Z")
	f.StringVar(&a.until, "until", "", "before this day or time")
}

func (a *auditFlags) query() (audit.Query, error) {
	var err error
	if a.record != "" {
		if a.q.Record, err = crm.ParseRecordID(a.record); err != nil {
			return a.q, cli.Usage("--record", "%v", err)
		}
	}
	for _, t := range []struct {
		flag, text string
		into       *time.Time
	}{{"--since", a.since, &a.q.From}, {"--until", a.until, &a.q.To}} {
		if t.text == "" {
			continue
		}
		if *t.into, err = time.ParseInLocation(time.DateOnly, t.text, time.Local); err != nil {
			*t.into, err = time.Parse(time.RFC3339, t.text)
		}
		if err != nil {
			return a.q, cli.Usage(t.flag, "%q is no day and no time, such as 2026-03-02 or 2026-03-02T15:04:05Z", t.text)
		}
	}
	return a.q, nil
}

// An auditText is an entry with its number, which proves and findings name.
type auditText struct {
	Number int64           `json:"number"`
	Entry  json.RawMessage `json:"entry"`
}

func auditQuery(c *cli.Env) *cobra.Command {
	var a auditFlags
	var limit int
	cmd := &cobra.Command{
		Use: "query", Short: "Who did it, or what somebody did", Args: cli.Want(),
		Long: `Show the newest entries that all flags fit, the oldest of them first. An edit has an
entry of its own before it is made, and the request that asked for it has one more.`,
		Example: `  tradepost audit query --record 01890f3e-7c5a-7d2b-8e4f-0123456789ab
  tradepost audit query --actor ana@example.com --since 2026-03-02 --action export
  tradepost audit query --outcome any`,
	}
	dir := auditDir(c, cmd)
	a.register(cmd)
	cmd.Flags().IntVar(&limit, "limit", 100, "at most so many")
	cmd.RunE = func(*cobra.Command, []string) error {
		q, err := a.query()
		if err != nil {
			return err
		}
		if limit < 1 {
			return cli.Usage("--limit", "%d is no number of entries to show", limit)
		}
		var items []auditText
		var rows [][]any
		for f, err := range audit.Read(filepath.Join(dir(), "audit"), q) {
			if err != nil {
				return err
			}
			what := ""
			switch {
			case len(f.Records) == 1:
				what = f.Records[0].String()
			case len(f.Records) > 1:
				what = fmt.Sprintf("%d records", len(f.Records))
			}
			items = append(items, auditText{f.Number, f.AppendLine(nil)})
			rows = append(rows, []any{f.Number, f.Time.Local().Format("2006-01-02 15:04:05"), f.Actor, f.Action, f.Entity, what, f.Outcome, f.Reason})
			if len(items) >= 2*limit {
				items, rows = slices.Delete(items, 0, limit), slices.Delete(rows, 0, limit)
			}
		}
		if more := len(items) - limit; more > 0 {
			items, rows = items[more:], rows[more:]
		}
		g := cli.Columns("number", "time", "actor", "action", "entity", "records", "outcome", "reason")
		for _, row := range rows {
			g.Add(row...)
		}
		return c.Print(cli.List(items), g.Render)
	}
	return cmd
}

func auditExport(c *cli.Env) *cobra.Command {
	var a auditFlags
	cmd := &cobra.Command{
		Use: "export", Short: "Write entries as JSON lines, for another system", Args: cli.Want(),
		Long: `Write the entries that all flags fit, each on a line, as they are in the log: the hash
of a line is that of its leaf in the log's Merkle tree.`,
		Example: `  tradepost audit export --since 2026-03-02 > march.jsonl`,
	}
	dir := auditDir(c, cmd)
	a.register(cmd)
	cmd.RunE = func(*cobra.Command, []string) error {
		q, err := a.query()
		if err != nil {
			return err
		}
		w := bufio.NewWriterSize(c.Stdout, 64<<10)
		for f, err := range audit.Read(filepath.Join(dir(), "audit"), q) {
			if err != nil {
				return err
			}
			if _, err := w.Write(append(f.AppendLine(w.AvailableBuffer()), '\n')); err != nil {
				return err
			}
		}
		return w.Flush()
	}
	return cmd
}

// verified is what a check of a log or a proof has found.
type verified struct {
	Signer      string          `json:"signer"`
	Entries     int64           `json:"entries"` // of the log, when it was signed if a proof was checked
	First       int64           `json:"first"`   // the first one that was checked
	Root        string          `json:"root"`
	Checkpoints int             `json:"checkpoints,omitempty"`
	Signed      *time.Time      `json:"signed,omitempty"` // of a proof
	Entry       json.RawMessage `json:"entry,omitempty"`  // that was proved
	Cosigners   []cosigner      `json:"cosigners,omitempty"`
}

func (v verified) write(w io.Writer) {
	g := cli.Columns("what", "state")
	g.Whole = true
	g.Add("log of", v.Signer)
	if v.Signed != nil {
		g.Add("entry", fmt.Sprintf("%d, one of %d that were signed on %s", v.First, v.Entries, v.Signed.Format("2006-01-02 15:04:05 UTC")))
		g.Add("it says", string(v.Entry))
		g.Add("co-signed by", cosignedBy(v.Cosigners))
	} else {
		g.Add("entries", fmt.Sprintf("%d to %d are what they were", v.First, v.Entries-1))
		g.Add("heads that fit", fmt.Sprint(v.Checkpoints))
	}
	g.Add("root", v.Root)
	g.Render(w)
}

func auditVerify(c *cli.Env) *cobra.Command {
	var proof, ca string
	var first int64
	var heads []string
	var told bool
	cmd := &cobra.Command{
		Use: "verify", Short: "Find any entry that was changed, removed, moved or cut off", Args: cli.Want(),
		Long: `Hash the whole log again and hold it against the heads that the node has signed. The
first entry that is not what it was is named, and what happened to it. Whoever has the
node's key can sign another log. That is found with --told, which asks another
node, at --addr, for the heads that it was told of, or with --head, for one that was
noted elsewhere as this command prints it.

With --proof, check what tradepost audit prove has written, on any machine that has
the cluster's ca.crt.`,
		Example: `  tradepost audit verify
  tradepost audit verify --told --addr hq1.example:8400 --token-file hq.token
  tradepost audit verify --head 1234:q83vEjRWeJq83vEjRWeJq83vEjRWeJq83vEjRWeJq80=
  tradepost audit verify --proof entry-1234.txt --ca ca.crt`,
	}
	dir := auditDir(c, cmd)
	f := cmd.Flags()
	f.StringVar(&proof, "proof", "", "check this proof, and no log")
	f.StringVar(&ca, "ca", "", "certificate of the cluster (default: ca.crt in the directory)")
	f.Int64Var(&first, "first", 0, "the entries before this one were taken away on purpose")
	f.StringArrayVar(&heads, "head", nil, "ENTRIES:ROOT that were noted elsewhere; may be repeated")
	f.BoolVar(&told, "told", false, "hold the log against what its node has told the others in the last 60 days")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if ca == "" {
			ca = filepath.Join(dir(), "ca.crt")
		}
		authority, err := auth.ReadCACert(ca)
		if err != nil {
			return err
		}
		var v verified
		if proof != "" {
			v, err = checkProof(c, proof, authority)
			return printVerified(c, v, err)
		}
		known := audit.Known{First: first}
		if told {
			id, err := datadir.ReadIdentity(dir())
			if err != nil {
				return err
			}
			if known.Heads, err = toldHeads(cmd.Context(), c, id.Node); err != nil {
				return err
			}
		}
		for _, text := range heads {
			h, err := audit.ParseHead(text)
			if err != nil {
				return cli.Usage("--head", "%v", err)
			}
			known.Heads = append(known.Heads, h)
		}
		v, err = checkLog(dir(), authority, known)
		return printVerified(c, v, err)
	}
	return cmd
}

func printVerified(c *cli.Env, v verified, err error) error {
	if err != nil {
		return err
	}
	return c.Print(cli.One(v), v.write)
}

// toldHeads asks the node at --addr for the heads that node id has told, from the history of
// the node's record.
func toldHeads(ctx context.Context, c *cli.Env, id crm.NodeID) ([]audit.Head, error) {
	cl, err := c.Client()
	if err != nil {
		return nil, err
	}
	nodes, err := cl.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(nodes, func(n api.NodeText) bool { return n.Node == id })
	if i < 0 {
		return nil, &crm.Error{Code: crm.CodeNotFound, Op: "verify audit log", Item: fmt.Sprintf("node %d", id), Message: "the node at --addr does not know it; ask a master of its cluster"}
	}
	past, err := cl.History(ctx, "node", nodes[i].ID)
	if err != nil {
		return nil, err
	}
	var heads []audit.Head
	for _, step := range past.Items {
		for _, raw := range []json.RawMessage{step.From, step.To} {
			var text string
			if step.Field != "witness" || json.Unmarshal(raw, &text) != nil || text == "" {
				continue
			}
			h, err := audit.ParseHead(text)
			if err != nil {
				return nil, cli.Failed("read told head", fmt.Sprintf("node %d", id), err)
			}
			if !slices.Contains(heads, h) {
				heads = append(heads, h)
			}
		}
	}
	if len(heads) == 0 {
		return nil, &crm.Error{Code: crm.CodeNotFound, Op: "verify audit log", Item: fmt.Sprintf("node %d", id), Message: "it has told the others of no head; a node does so once an hour while it hears from the masters"}
	}
	return heads, nil
}

func checkLog(dir string, ca *x509.Certificate, known audit.Known) (verified, error) {
	v, signer, err := server.VerifyAudit(dir, ca, known)
	if err == nil && v.Finding != nil {
		err = v.Finding.Err()
	}
	return verified{Signer: signer, Entries: v.Size, First: v.First, Root: v.Root.String(), Checkpoints: v.Checkpoints}, err
}

func checkProof(c *cli.Env, file string, ca *x509.Certificate) (verified, error) {
	p, known, err := readProof(c, file, ca)
	if err != nil {
		return verified{}, err
	}
	at, err := p.Check(known)
	if err != nil {
		return verified{}, err
	}
	v := verified{Signer: at.Origin, Entries: at.Size, First: p.Number, Root: at.Root.String(), Signed: &at.Time, Entry: json.RawMessage(p.Line)}
	v.Cosigners, err = cosignersOf(at)
	return v, err
}

// readProof returns a proof and those who say that they have signed it, if ca vouches for them.
func readProof(c *cli.Env, file string, ca *x509.Certificate) (*audit.Proof, note.Verifiers, error) {
	text, err := c.ReadFile(file)
	if err != nil {
		return nil, nil, cli.Failed("check audit proof", file, err)
	}
	p, err := audit.ParseProof(text)
	if err != nil {
		return nil, nil, err
	}
	known, err := auth.NoteVerifiers(p.Certificates, ca)
	return p, note.VerifierList(known...), err
}

func auditProve(c *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use: "prove NUMBER", Short: "Write a proof that an entry was in the log", Args: cli.Want("NUMBER"),
		Long: `Write a small text that shows to anybody who has the cluster's ca.crt that the entry was
in the log when the node signed it. NUMBER is the one that tradepost audit query shows.
The node signs every five minutes in which something happened. With --told, which asks
another node at --addr, a node of another site can co-sign the proof, which then has up to
about a megabyte.`,
		Example: `  tradepost audit prove 1234 > entry-1234.txt
  tradepost audit prove 1234 --told --addr hq1.example:8400 --token-file hq.token > entry-1234.txt`,
	}
	dir := auditDir(c, cmd)
	var told bool
	cmd.Flags().BoolVar(&told, "told", false, "prove, too, that it is the log of which the node has told the others in the last 60 days")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		number, err := strconv.ParseInt(args[0], 10, 64)
		if err != nil {
			return cli.Usage("NUMBER", "%q is no number of an entry", args[0])
		}
		p, err := audit.Prove(filepath.Join(dir(), "audit"), number)
		if err != nil {
			return err
		}
		if told {
			id, err := datadir.ReadIdentity(dir())
			if err != nil {
				return err
			}
			heads, err := toldHeads(cmd.Context(), c, id.Node)
			if err != nil {
				return err
			}
			if err := p.Tie(filepath.Join(dir(), "audit"), heads); err != nil {
				return err
			}
		}
		path := filepath.Join(dir(), "node.crt")
		if p.Certificates, err = c.ReadFile(path); err != nil {
			return cli.Failed("prove audit entry", path, err)
		}
		_, err = c.Stdout.Write(p.Text())
		return err
	}
	return cmd
}
