package auth

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"

	"golang.org/x/mod/sumdb/note"
)

// CodeStatement means that a statement has no valid signature from a node of the cluster.
const CodeStatement = "auth/statement_invalid"

var certificateMarker = []byte("\n-----BEGIN CERTIFICATE-----")

// SignStatement signs text, which must end with a newline, as n. It appends the node's certificate, so the
// result can be verified with only the cluster's CA certificate.
func (n *NodeCert) SignStatement(text string) ([]byte, error) {
	signed, err := note.Sign(&note.Note{Text: text}, n.NoteSigner())
	if err != nil {
		return nil, err
	}
	return append(append(signed, '\n'), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: n.Cert.Raw})...), nil
}

// OpenStatement verifies a statement and returns its text and the identity of the node that signed it.
func OpenStatement(statement []byte, ca *x509.Certificate) (text, signer string, err error) {
	certStart := bytes.Index(statement, certificateMarker)
	if certStart < 0 {
		return "", "", newError(CodeStatement, "the statement has no certificate at the end: use the original, unmodified file")
	}
	verifier, err := NoteVerifier(statement[certStart+1:], ca)
	if err != nil {
		return "", "", err
	}
	n, err := note.Open(statement[:certStart], note.VerifierList(verifier))
	if err != nil {
		return "", "", wrapError(CodeStatement, err, "the statement does not match the signature of %s: request it from the node again", verifier.Name())
	}
	return n.Text, verifier.Name(), nil
}
