package server

import (
	"crypto/x509"
	"os"
	"path/filepath"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/mod/sumdb/note"

	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/fscrypt"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

// openAudit opens the witness of what people do at this node, which signs as the node.
func (n *Node) openAudit(cert *auth.Node) (err error) {
	if n.audit, err = audit.Open(audit.Config{Dir: n.set.DataPath("audit"), Signer: cert.NoteSigner(), Now: n.env.Now, Keep: int64(n.set.AuditMB) << 20, Logger: n.log()}); err != nil {
		return err
	}
	measure := func(name, help string, of func(audit.Stats) float64) {
		n.registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Namespace: "tradepost", Name: name, Help: help}, func() float64 { return of(n.audit.Stats()) }))
	}
	count := func(name, help string, of func(audit.Stats) int64) {
		n.registry.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Namespace: "tradepost", Name: name, Help: help}, func() float64 { return float64(of(n.audit.Stats())) }))
	}
	count("audit_entries_total", "Entries of the witness that are on the disk.", func(s audit.Stats) int64 { return s.Entries })
	count("audit_bytes_total", "Bytes of these entries.", func(s audit.Stats) int64 { return s.Bytes })
	count("audit_append_failures_total", "Writes of the witness that the disk did not take.", func(s audit.Stats) int64 { return s.Failures })
	measure("audit_checkpoint_age_seconds", "Age of the last signed checkpoint of the witness; 0 while it covers every entry.", func(s audit.Stats) float64 {
		if s.Signed >= n.audit.Head().Size {
			return 0
		}
		return n.env.Now().Sub(s.SignedAt).Seconds()
	})
	measure("audit_damaged", "Damaged logs of the witness that were put aside and are still there.", func(s audit.Stats) float64 { return float64(s.Damaged) })
	measure("audit_late_seconds", "How long the oldest entry has been waiting for the disk. After a minute nothing is shown any more.", func(s audit.Stats) float64 { return s.Late.Seconds() })
	return nil
}

// witness returns how the node learns the head of its log, nil without one.
func (n *Node) witness() func() string {
	if n.audit == nil {
		return nil
	}
	return func() string {
		if h := n.audit.Head(); h.Size > 0 {
			return h.String()
		}
		return ""
	}
}

func (n *Node) verifyAudit() (audit.Verified, string, error) {
	return VerifyAudit(n.set.Dir, n.ca, audit.Known{})
}

// VerifyAudit verifies the witness of the node in dir, which may run, and returns the
// identity that signs it. The signers of known are those that ca vouches for.
func VerifyAudit(dir string, ca *x509.Certificate, known audit.Known) (v audit.Verified, signer string, err error) {
	cert, err := os.ReadFile(filepath.Join(dir, "node.crt"))
	if err != nil {
		return v, "", datadir.Errorf("verify audit log", dir, "%v", err)
	}
	by, err := auth.NoteVerifier(cert, ca)
	if err != nil {
		return v, "", err
	}
	if err := fscrypt.MustBeOpen(dir); err != nil {
		return v, "", err
	}
	known.Signers = note.VerifierList(by)
	v, err = audit.Verify(filepath.Join(fscrypt.Within(dir), "audit"), known)
	return v, by.Name(), err
}
