package integrity

import (
	"crypto/x509"
	"os"
	"path/filepath"

	"golang.org/x/mod/sumdb/note"

	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/fscrypt"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

// VerifyAudit verifies the audit log and archive of the node in dir, which may be running, and returns the signer's
// identity. It sets opts.Signers from the node's certificate, which ca must have issued.
func VerifyAudit(dir string, ca *x509.Certificate, opts audit.VerifyOptions) (v audit.VerifyResult, signer string, err error) {
	cert, err := os.ReadFile(filepath.Join(dir, "node.crt"))
	if err != nil {
		return v, "", datadir.Errorf("verify audit log", dir, "%v", err)
	}
	verifier, err := auth.NoteVerifier(cert, ca)
	if err != nil {
		return v, "", err
	}
	if err := fscrypt.CheckUnlocked(dir); err != nil {
		return v, "", err
	}
	opts.Signers = note.VerifierList(verifier)
	logs := audit.Searcher{Dir: filepath.Join(fscrypt.DataPath(dir), "audit")}
	if v, err = audit.Verify(logs.Dir, opts); err == nil && v.Finding == nil {
		v.Archived, v.Finding, err = logs.VerifyArchive(ca)
	}
	return v, verifier.Name(), err
}
