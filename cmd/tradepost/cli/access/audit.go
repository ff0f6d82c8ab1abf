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
	"github.com/tradepost-crm/tradepost/crm/privacy/disclosure"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/fscrypt"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/integrity"
)

func auditCommand(c *cli.Env) *cobra.Command {
	cmd := &cobra.Command{Use: "audit", Short: "Query and verify the audit log",
		Long: `Query and verify the audit log. Each node keeps its own log of who read, changed or
exported records on that node, and of every request that it denied. The masters also keep
the logs of all other nodes, and include them in queries, exports and verification.

Most commands read the log from the node's data directory, or from a copy of it. The node
can keep running. See docs/administration/audit.md for what the log contains and what it proves.`}
	cli.CommandGroup(cmd, auditQuery(c), auditSent(c), auditExport(c), auditVerify(c), auditProve(c), auditCosign(c))
	return cmd
}

// addAuditDirFlag adds --dir to cmd. The returned function returns the data directory, and is valid only
// once cmd is running.
func addAuditDirFlag(c *cli.Env, cmd *cobra.Command) func() string {
	dir := cmd.Flags().String("dir", "", "data directory of the node (default: from TRADEPOST_DIR or TRADEPOST_CONFIG, or ./tradepost-data)")
	cmd.PreRunE = func(*cobra.Command, []string) (err error) {
		*dir, err = c.DataDir(*dir)
		return err
	}
	return func() string { return *dir }
}

// openAuditLogs returns the logs in a data directory, and tells the user how complete those of other nodes are.
func openAuditLogs(c *cli.Env, dir string) (*audit.Searcher, error) {
	id, _ := datadir.ReadIdentity(dir) // a copy of the log needs no node.json
	logs := &audit.Searcher{Dir: filepath.Join(fscrypt.DataPath(dir), "audit"), Node: id.Node}
	coverage, err := logs.Coverage(nil)
	if noteCoverage(c, coverage); len(coverage) > 0 {
		c.Note("No entries have arrived from any other node.")
	}
	return logs, err
}

func noteCoverage(c *cli.Env, logs []disclosure.LogCoverage) {
	for _, log := range logs {
		c.Note("Audit log of %s.", log)
	}
}

// auditFlags holds the flags that filter audit log entries.
type auditFlags struct {
	q      audit.Query
	record string
}

func (flags *auditFlags) register(c *cli.Env, cmd *cobra.Command) {
	f := cmd.Flags()
	f.Uint32Var((*uint32)(&flags.q.Node), "node", 0, "at a master, filter by the number of the node that logged the entry")
	f.StringVar(&flags.q.Actor, "actor", "", "filter by user or service account")
	f.StringVar(&flags.record, "record", "", "filter by the ID of a record that was read or changed")
	f.StringVar(&flags.q.Entity, "entity", "", "filter by the entity in the request or, with --record, by the entity of that record")
	f.StringVar(&flags.q.Action, "action", "", "filter by action, such as list, open, export or account.patch; an entity name matches every change to it")
	f.StringVar(&flags.q.Outcome, "outcome", "", `filter by error code, such as forbidden; "any" matches every denied request`)
	c.TimeFlag(cmd, &flags.q.From, "since", "include entries from")
	c.TimeFlag(cmd, &flags.q.To, "until", "include entries before")
}

func (flags *auditFlags) query() (audit.Query, error) {
	var err error
	if flags.record != "" {
		if flags.q.Record, err = crm.ParseRecordID(flags.record); err != nil {
			return flags.q, cli.UsageError("--record", "%v", err)
		}
	}
	return flags.q, nil
}

// An auditEntryOutput is an entry with its number. Proofs and verification errors identify entries by
// number.
type auditEntryOutput struct {
	Node   crm.NodeID      `json:"node"`
	Number int64           `json:"number"`
	Entry  json.RawMessage `json:"entry"`
}

func auditQuery(c *cli.Env) *cobra.Command {
	var flags auditFlags
	var limit int
	cmd := &cobra.Command{
		Use: "query", Short: "Search the audit log", Args: cli.WantArgs(),
		Long: `Show the most recent entries that match all filters, oldest first. An edit has two
entries: one written before the edit is made, and one for the request.`,
		Example: `  tradepost audit query --entity account --record 01890f3e-7c5a-7d2b-8e4f-0123456789ab
  tradepost audit query --actor ana@example.com --since 2026-03-02 --action export
  tradepost audit query --outcome any`,
	}
	dir := addAuditDirFlag(c, cmd)
	flags.register(c, cmd)
	cmd.Flags().IntVar(&limit, "limit", 100, "maximum number of entries to show")
	cmd.RunE = func(*cobra.Command, []string) error {
		q, err := flags.query()
		if err != nil {
			return err
		}
		if limit < 1 {
			return cli.UsageError("--limit", "must be at least 1, got %d", limit)
		}
		logs, err := openAuditLogs(c, dir())
		if err != nil {
			return err
		}
		matches, err := logs.Last(q, audit.Position{}, limit)
		if err != nil {
			return err
		}
		var items []auditEntryOutput
		g := cli.NewGrid("node", "number", "time", "actor", "action", "entity", "records", "outcome", "reason")
		for _, f := range slices.Backward(matches) {
			records := ""
			switch {
			case len(f.Records) == 1:
				records = f.Records[0].String()
			case len(f.Records) > 1 && f.Kind == "send":
				records = fmt.Sprintf("%s +%d", f.Records[0], len(f.Records)-1)
			case len(f.Records) > 1:
				records = fmt.Sprintf("%d records", len(f.Records))
			}
			items = append(items, auditEntryOutput{f.Source.Node, f.Number, f.AppendLine(nil)})
			g.Add(f.Source.Node, f.Number, f.Time.In(c.Location()).Format(time.DateTime), f.Actor, f.Action, f.Entity, records, f.Outcome, f.Reason)
		}
		return c.Print(cli.NewListing(items), g.Render)
	}
	return cmd
}

func auditExport(c *cli.Env) *cobra.Command {
	var flags auditFlags
	cmd := &cobra.Command{
		Use: "export", Short: "Export audit log entries as JSON Lines", Args: cli.WantArgs(),
		Long: `Write the entries that match all filters to standard output, one per line, exactly as they
are stored. The hash of a line is the hash of its leaf in the log's Merkle tree. At a
master, the entries of other nodes follow, with the additional member "node".`,
		Example: `  tradepost audit export --since 2026-03-02 > march.jsonl`,
	}
	dir := addAuditDirFlag(c, cmd)
	flags.register(c, cmd)
	cmd.RunE = func(*cobra.Command, []string) error {
		q, err := flags.query()
		if err != nil {
			return err
		}
		logs, err := openAuditLogs(c, dir())
		if err != nil {
			return err
		}
		w := bufio.NewWriterSize(c.Stdout, 64<<10)
		for f, err := range logs.Read(q) {
			if err != nil {
				return err
			}
			if _, err := w.Write(append(f.AppendExport(w.AvailableBuffer()), '\n')); err != nil {
				return err
			}
		}
		return w.Flush()
	}
	return cmd
}

// verifyResult is the result of verifying a log or a proof.
type verifyResult struct {
	Signer      string          `json:"signer"`
	Entries     int64           `json:"entries"` // size of the log; for a proof, its size when it was signed
	First       int64           `json:"first"`   // number of the first entry that was verified; for a proof, of the proven entry
	Root        string          `json:"root"`
	Checkpoints int             `json:"checkpoints,omitempty"`
	Archived    int64           `json:"archived,omitempty"` // verified entries of other nodes
	Signed      *time.Time      `json:"signed,omitempty"`   // proofs only: when the checkpoint was signed
	Entry       json.RawMessage `json:"entry,omitempty"`    // proofs only: the proven entry
	Cosigners   []cosigner      `json:"cosigners,omitempty"`
}

func (v verifyResult) write(w io.Writer) {
	g := cli.NewGrid("property", "value")
	g.NoTruncate = true
	g.Add("signer", v.Signer)
	if v.Signed != nil {
		g.Add("entry", fmt.Sprintf("%d (log of %d entries, signed %s)", v.First, v.Entries, v.Signed.Format("2006-01-02 15:04:05 UTC")))
		g.Add("content", string(v.Entry))
		g.Add("co-signed by", formatCosigners(v.Cosigners))
	} else {
		g.Add("entries", fmt.Sprintf("%d to %d verified", v.First, v.Entries-1))
		g.Add("checkpoints verified", fmt.Sprint(v.Checkpoints))
	}
	if v.Archived > 0 {
		g.Add("entries of other nodes", fmt.Sprintf("%d verified", v.Archived))
	}
	g.Add("root", v.Root)
	g.Render(w)
}

func auditVerify(c *cli.Env) *cobra.Command {
	var proof, ca string
	var first int64
	var heads []string
	var published bool
	cmd := &cobra.Command{
		Use: "verify", Short: "Verify that the audit log has not been tampered with", Args: cli.WantArgs(),
		Long: `Rehash the whole log and compare it with the tree heads (entry counts and root hashes)
that the node has signed. If an entry was changed, removed or moved, or the log was
truncated, the command reports the first affected entry and what happened to it.

Anyone with the node's private key can sign a forged log. To detect that, pass --published
to fetch the tree heads that the node published from another node (--addr), or pass --head
with an entry count and root hash that you recorded earlier.

With --proof, verify a file written by "tradepost audit prove". This works on any machine
that has the cluster's ca.crt.`,
		Example: `  tradepost audit verify
  tradepost audit verify --published --addr hq1.example:8400 --token-file hq.token
  tradepost audit verify --proof entry-1234.txt --ca ca.crt`,
	}
	dir := addAuditDirFlag(c, cmd)
	f := cmd.Flags()
	f.StringVar(&proof, "proof", "", "verify this proof file instead of a log")
	f.StringVar(&ca, "ca", "", "CA certificate of the cluster (default: ca.crt in the data directory)")
	f.Int64Var(&first, "first", 0, "first entry to verify, if earlier entries were removed on purpose")
	f.StringArrayVar(&heads, "head", nil, "tree head recorded earlier, as ENTRIES:ROOT (repeatable)")
	f.BoolVar(&published, "published", false, "compare the log with the tree heads that the node published in the last 60 days")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if ca == "" {
			ca = filepath.Join(dir(), "ca.crt")
		}
		authority, err := auth.ReadCACert(ca)
		if err != nil {
			return err
		}
		var v verifyResult
		if proof != "" {
			v, err = verifyProof(c, proof, authority)
			return printVerifyResult(c, v, err)
		}
		opts := audit.VerifyOptions{First: first}
		if published {
			id, err := datadir.ReadIdentity(dir())
			if err != nil {
				return err
			}
			if opts.Heads, err = fetchPublishedHeads(cmd.Context(), c, id.Node); err != nil {
				return err
			}
		}
		for _, text := range heads {
			h, err := audit.ParseHead(text)
			if err != nil {
				return cli.UsageError("--head", "%v", err)
			}
			opts.Heads = append(opts.Heads, h)
		}
		if v, err = verifyLog(dir(), authority, opts); err == nil {
			_, err = openAuditLogs(c, dir())
		}
		return printVerifyResult(c, v, err)
	}
	return cmd
}

func printVerifyResult(c *cli.Env, v verifyResult, err error) error {
	if err != nil {
		return err
	}
	return c.Print(cli.NewDetail(v), v.write)
}

// fetchPublishedHeads returns the tree heads that node id has published. It asks the node at --addr for
// the change history of id's node record, which contains them.
func fetchPublishedHeads(ctx context.Context, c *cli.Env, id crm.NodeID) ([]audit.Head, error) {
	cl, err := c.Client()
	if err != nil {
		return nil, err
	}
	nodes, err := cl.Nodes().List(ctx)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(nodes, func(n api.Node) bool { return n.Node == id })
	if i < 0 {
		return nil, &crm.Error{
			Code:    crm.CodeNotFound,
			Op:      "verify audit log",
			Item:    fmt.Sprintf("node %d", id),
			Message: "unknown to the node at --addr; point --addr at a master of the same cluster",
		}
	}
	history, err := cl.Records().History(ctx, "node", nodes[i].ID)
	if err != nil {
		return nil, err
	}
	var heads []audit.Head
	for _, change := range history.Items {
		for _, raw := range []json.RawMessage{change.From, change.To} {
			var text string
			if change.Field != "audit_head" || json.Unmarshal(raw, &text) != nil || text == "" {
				continue
			}
			h, err := audit.ParseHead(text)
			if err != nil {
				return nil, cli.LocalError("read published tree head", fmt.Sprintf("node %d", id), err)
			}
			if !slices.Contains(heads, h) {
				heads = append(heads, h)
			}
		}
	}
	if len(heads) == 0 {
		return nil, &crm.Error{
			Code:    crm.CodeNotFound,
			Op:      "verify audit log",
			Item:    fmt.Sprintf("node %d", id),
			Message: "the node has not published a tree head yet; it publishes one every hour while it is online",
		}
	}
	return heads, nil
}

func verifyLog(dir string, ca *x509.Certificate, opts audit.VerifyOptions) (verifyResult, error) {
	v, signer, err := integrity.VerifyAudit(dir, ca, opts)
	if err == nil && v.Finding != nil {
		err = v.Finding.Err()
	}
	return verifyResult{Signer: signer, Entries: v.Size, First: v.First, Root: v.Root.String(), Checkpoints: v.Checkpoints, Archived: v.Archived}, err
}

func verifyProof(c *cli.Env, file string, ca *x509.Certificate) (verifyResult, error) {
	p, verifiers, err := readProof(c, file, ca)
	if err != nil {
		return verifyResult{}, err
	}
	checkpoint, err := p.Check(verifiers)
	if err != nil {
		return verifyResult{}, err
	}
	v := verifyResult{
		Signer:  checkpoint.Origin,
		Entries: checkpoint.Size,
		First:   p.Number,
		Root:    checkpoint.Root.String(),
		Signed:  &checkpoint.Time,
		Entry:   json.RawMessage(p.Line),
	}
	v.Cosigners, err = cosignersOf(checkpoint)
	return v, err
}

// readProof parses a proof file and returns verifiers for its signers, whose certificates must be issued
// by ca.
func readProof(c *cli.Env, file string, ca *x509.Certificate) (*audit.Proof, note.Verifiers, error) {
	text, err := c.ReadFile(file)
	if err != nil {
		return nil, nil, cli.LocalError("check audit proof", file, err)
	}
	p, err := audit.ParseProof(text)
	if err != nil {
		return nil, nil, err
	}
	verifiers, err := auth.NoteVerifiers(p.Certificates, ca)
	return p, note.VerifierList(verifiers...), err
}

func auditProve(c *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use: "prove NUMBER", Short: "Create an inclusion proof for an audit log entry", Args: cli.WantArgs("NUMBER"),
		Long: `Write a proof that an entry was in the log when the node signed it. Anyone with the
cluster's ca.crt can verify the proof. NUMBER is the entry number from "tradepost audit
query". The node signs its log every five minutes if there are new entries.

With --published, the proof is linked to the tree heads (signed entry counts and root
hashes) that the node published, which are fetched from another node (--addr). A node at
another site can then co-sign it. Such a proof can be up to about 1 MB.`,
		Example: `  tradepost audit prove 1234 > entry-1234.txt
  tradepost audit prove 1234 --published --addr hq1.example:8400 --token-file hq.token > entry-1234.txt`,
	}
	dir := addAuditDirFlag(c, cmd)
	var published bool
	cmd.Flags().BoolVar(&published, "published", false, "also prove consistency with the tree heads that the node published in the last 60 days")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		number, err := strconv.ParseInt(args[0], 10, 64)
		if err != nil {
			return cli.UsageError("NUMBER", "invalid entry number %q", args[0])
		}
		p, err := audit.Prove(filepath.Join(dir(), "audit"), number)
		if err != nil {
			return err
		}
		if published {
			id, err := datadir.ReadIdentity(dir())
			if err != nil {
				return err
			}
			heads, err := fetchPublishedHeads(cmd.Context(), c, id.Node)
			if err != nil {
				return err
			}
			if err := p.AddConsistencyProofs(filepath.Join(dir(), "audit"), heads); err != nil {
				return err
			}
		}
		path := filepath.Join(dir(), "node.crt")
		if p.Certificates, err = c.ReadFile(path); err != nil {
			return cli.LocalError("prove audit entry", path, err)
		}
		_, err = c.Stdout.Write(p.Text())
		return err
	}
	return cmd
}
