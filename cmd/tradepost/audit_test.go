package main

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/mod/sumdb/note"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

// newAuditDir creates a node directory whose audit log has ten successful reads and one denied read by
// Ana.
func newAuditDir(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	appendReads(t, dir, newNodeCredentials(t, dir))
	return dir
}

// appendReads appends ten successful reads and one denied read to the audit log in dir, and returns its
// tree head.
func appendReads(t *testing.T, dir string, n *auth.NodeCert) audit.Head {
	t.Helper()
	l, err := audit.Open(audit.Config{Dir: filepath.Join(dir, "audit"), Signer: n.NoteSigner(), Now: func() time.Time { return noon }})
	must(t, err)
	for i := range 11 {
		e := audit.Entry{
			Time:    noon.Add(time.Duration(i) * time.Hour),
			Actor:   "ana",
			Action:  "open",
			Entity:  "account",
			Records: []audit.Record{{Entity: "account", ID: crm.RecordID{byte(i)}}},
		}
		if i == 10 {
			e.Outcome = "forbidden"
		}
		must(t, l.Add(e))
	}
	must(t, l.Close())
	return l.Head()
}

// newNodeCredentials writes node certificates to dir and returns the node.
func newNodeCredentials(t *testing.T, dir string) *auth.NodeCert {
	t.Helper()
	ca, err := auth.NewCA("shop", noon, rand.Reader)
	must(t, err)
	return issueNodeCredentials(t, ca, dir, auth.Identity{Cluster: "shop", Role: auth.RoleReplica, Site: "lisbon", Node: 4})
}

func issueNodeCredentials(t *testing.T, ca *auth.CA, dir string, id auth.Identity) *auth.NodeCert {
	t.Helper()
	key, err := auth.NewKey()
	must(t, err)
	request, err := auth.NewCSR(key)
	must(t, err)
	cert, err := ca.Sign(request, id, noon, time.Hour)
	must(t, err)
	n, err := auth.NewNodeCert(cert, key)
	must(t, err)
	must(t, auth.WriteCACert(dir, ca.Cert))
	must(t, auth.WriteNodeCert(dir, n))
	return n
}

func TestAudit_Query(t *testing.T) {
	t.Parallel()
	dir := newAuditDir(t)
	out := mustRun(t, nil, "audit", "query", "--dir", dir, "--record", crm.RecordID{7}.String())
	wantContains(t, out, "ana", "open", crm.RecordID{7}.String())
	if strings.Contains(out, crm.RecordID{6}.String()) {
		t.Errorf("output includes another record:\n%s", out)
	}
	wantContains(t, mustRun(t, nil, "audit", "query", "--dir", dir, "--outcome", "any", "-o", "json"), `"number": 10`, "forbidden")
	if out = mustRun(t, nil, "audit", "query", "--dir", dir, "--limit", "2"); strings.Count(out, "ana") != 2 || !strings.Contains(out, "forbidden") {
		t.Errorf("--limit 2: want the two newest entries, got\n%s", out)
	}
	since := noon.Add(3 * time.Hour).Format(time.RFC3339)
	if out = mustRun(t, nil, "audit", "export", "--dir", dir, "--since", since); strings.Count(out, "\n") != 8 || !strings.HasPrefix(out, `{"time":"`) {
		t.Errorf("unexpected export:\n%s", out)
	}
	inTokyo := noon.UTC().Add((3 + 9) * time.Hour).Format(time.DateTime)
	if got := mustRun(t, nil, "audit", "export", "--dir", dir, "--since", inTokyo, "--zone", "Asia/Tokyo"); got != out {
		t.Errorf("--since in another zone: got\n%s\nwant\n%s", got, out)
	}
	if r := tradepost(t, nil, "", "audit", "query", "--dir", dir, "--since", "monday"); r.code != cli.ExitUsage {
		t.Errorf("invalid --since: got exit %d, want a usage error\n%s", r.code, r.stderr)
	}
}

// TestAudit_Proof checks that an auditor needs only ca.crt to verify a proof, and that tampering with the
// log is detected, including against a previously recorded tree head.
func TestAudit_Proof(t *testing.T) {
	t.Parallel()
	dir, auditor := newAuditDir(t), t.TempDir()
	proof, ca := filepath.Join(auditor, "proof.txt"), filepath.Join(auditor, "shop.crt")
	text := mustRun(t, nil, "audit", "prove", "3", "--dir", dir)
	must(t, os.WriteFile(proof, []byte(text), 0o600))
	must(t, os.WriteFile(ca, readFile(t, filepath.Join(dir, "ca.crt")), 0o600))
	verifyOutput := mustRun(t, nil, "audit", "verify", "--proof", proof, "--ca", ca)
	wantContains(t, verifyOutput, "spiffe://shop/replica/lisbon/4", crm.RecordID{3}.String())
	t.Logf("with the proof and ca.crt only:\n%s", verifyOutput)
	must(t, os.WriteFile(proof, []byte(strings.Replace(text, `"ana"`, `"eve"`, 1)), 0o600))
	if r := tradepost(t, nil, "", "audit", "verify", "--proof", proof, "--ca", ca); r.code != cli.ExitFailed || !strings.Contains(r.stderr, "audit_tampered") {
		t.Errorf("tampered proof: exit %d\n%s", r.code, r.stderr)
	} else {
		t.Logf("with a different actor in the proof:\n%s", r.stderr)
	}

	wantContains(t, mustRun(t, nil, "audit", "verify", "--dir", dir), "0 to 10")
	r := tradepost(t, nil, "", "audit", "verify", "--dir", dir, "--head", fmt.Sprintf("20:%s", strings.Repeat("A", 43)+"="))
	if r.code != cli.ExitFailed || !strings.Contains(r.stderr, "entries 11 to 19: cut off") {
		t.Errorf("truncated log: exit %d\n%s", r.code, r.stderr)
	}
	log := filepath.Join(dir, "audit", "0000000000000000.log")
	b := readFile(t, log)
	b[len(b)-20] ^= 1
	must(t, os.WriteFile(log, b, 0o600))
	if r := tradepost(t, nil, "", "audit", "verify", "--dir", dir); r.code != cli.ExitFailed || !strings.Contains(r.stderr, "audit_tampered") {
		t.Errorf("tampered log: exit %d\n%s", r.code, r.stderr)
	}
}

// TestAudit_PublishedHeads checks that a validly signed log is rejected if it contradicts a published tree
// head, even if a matching head was published later.
func TestAudit_PublishedHeads(t *testing.T) {
	t.Parallel()
	dir, d := newAuditDir(t), newTestNode(t)
	d.addStoppedBranch()
	writeBranchIdentity(t, dir)
	publish := d.publishHead
	r := tradepost(t, d, "", "audit", "verify", "--dir", dir, "--published")
	if r.code != cli.ExitFailed || !strings.Contains(r.stderr, "has not published a tree head") {
		t.Errorf("no published head: exit %d\n%s", r.code, r.stderr)
	}
	current, err := audit.Verify(filepath.Join(dir, "audit"), audit.VerifyOptions{Signers: nodeVerifiers(t, dir)})
	must(t, err)
	publish(current.Head)
	wantContains(t, mustRun(t, d, "audit", "verify", "--dir", dir, "--published"), "checkpoints verified  2")
	publish(audit.Head{Size: 4})
	publish(current.Head)
	r = tradepost(t, d, "", "audit", "verify", "--dir", dir, "--published")
	if r.code != cli.ExitFailed || !strings.Contains(r.stderr, "entries 0 to 3: changed") {
		t.Errorf("earlier published head of a different log: exit %d\n%s", r.code, r.stderr)
	}
}

// writeBranchIdentity makes dir the data directory of the replica of addStoppedBranch.
func writeBranchIdentity(t *testing.T, dir string) {
	t.Helper()
	must(t, os.WriteFile(filepath.Join(dir, "node.json"),
		[]byte(`{"format":2,"cluster":"shop","role":"replica","site":"lisbon","node":2,"masters":["hq:7400"]}`), 0o600))
}

// publishHead publishes h as the audit log tree head of node 2.
func (d *testNode) publishHead(h audit.Head) {
	nodes, _, err := d.Client.Records().Page(d.tb.Context(), "node", client.Query{Filter: `site == "lisbon"`})
	must(d.tb, err)
	op := crm.Op{Kind: crm.OpPatch, Entity: crm.EntityNode, BaseVersion: crm.Version{Rev: crm.Pending - 1}}
	op.Cells = []crm.Input{{Field: crm.NodeAuditHead, Value: crm.TextValue(h.String())}}
	op.Record, err = crm.ParseRecordID(nodes.Items[0].ID)
	must(d.tb, err)
	_, err = d.Backend().Commit(d.tb.Context(), crm.Request{Actor: "cluster", Intent: "node.announce", Ops: []crm.Op{op}})
	must(d.tb, err)
}

// TestAudit_Cosign checks that an auditor with ca.crt can see which sites cosigned a proof, and that a
// node cosigns only if the proof is consistent with every published tree head.
func TestAudit_Cosign(t *testing.T) {
	t.Parallel()
	ca, err := auth.NewCA("shop", noon, rand.Reader)
	must(t, err)
	lisbon, sameSite, hq, auditor := t.TempDir(), t.TempDir(), t.TempDir(), t.TempDir()
	n := issueNodeCredentials(t, ca, lisbon, auth.Identity{Cluster: "shop", Role: auth.RoleReplica, Site: "lisbon", Node: 2})
	issueNodeCredentials(t, ca, sameSite, auth.Identity{Cluster: "shop", Role: auth.RoleReplica, Site: "lisbon", Node: 4})
	issueNodeCredentials(t, ca, hq, auth.Identity{Cluster: "shop", Role: auth.RoleMaster, Site: "hq", Node: 3})
	writeBranchIdentity(t, lisbon)
	d := newTestNode(t)
	d.addStoppedBranch()
	d.publishHead(appendReads(t, lisbon, n))
	appendReads(t, lisbon, n) // these entries are not published yet

	proof, crt := filepath.Join(auditor, "proof.txt"), filepath.Join(auditor, "shop.crt")
	must(t, os.WriteFile(crt, readFile(t, filepath.Join(hq, "ca.crt")), 0o600))
	save := func(text string) { must(t, os.WriteFile(proof, []byte(text), 0o600)) }
	verifyProof := func() string { return mustRun(t, nil, "audit", "verify", "--proof", proof, "--ca", crt) }
	save(mustRun(t, d, "audit", "prove", "15", "--dir", lisbon, "--published"))
	wantContains(t, verifyProof(), "signed only by the node itself")
	save(mustRun(t, d, "audit", "cosign", proof, "--dir", sameSite))
	wantContains(t, verifyProof(), "spiffe://shop/replica/lisbon/4 (same site)")
	save(mustRun(t, d, "audit", "cosign", proof, "--dir", hq))
	wantContains(t, verifyProof(), "spiffe://shop/replica/lisbon/4 (same site); spiffe://shop/master/hq/3 (site hq)")
	t.Logf("with the proof and ca.crt only:\n%s", verifyProof())

	save(mustRun(t, d, "audit", "prove", "3", "--dir", lisbon, "--published"))
	d.publishHead(audit.Head{Size: 11}) // the head of a different log
	if r := tradepost(t, d, "", "audit", "cosign", proof, "--dir", hq); r.code != cli.ExitFailed || !strings.Contains(r.stderr, "audit_tampered") {
		t.Errorf("published head of a different log: exit %d\n%s", r.code, r.stderr)
	}
}

func nodeVerifiers(t *testing.T, dir string) note.Verifiers {
	t.Helper()
	ca, err := auth.LoadCACert(dir)
	must(t, err)
	v, err := auth.NoteVerifier(readFile(t, filepath.Join(dir, "node.crt")), ca)
	must(t, err)
	return note.VerifierList(v)
}
