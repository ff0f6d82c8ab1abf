package auth

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"

	"golang.org/x/mod/sumdb/note"
)

// CodeStatement is the code of a statement that no node of the cluster has signed so.
const CodeStatement = "auth/statement_invalid"

var certificateBegins = []byte("\n-----BEGIN CERTIFICATE-----")

// State signs a text, which ends with a newline, as n: what it returns can be checked by who has
// nothing but the certificate of the cluster, because that of the node is behind it.
func (n *Node) State(text string) ([]byte, error) {
	signed, err := note.Sign(&note.Note{Text: text}, n.NoteSigner())
	if err != nil {
		return nil, err
	}
	return append(append(signed, '\n'), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: n.Cert.Raw})...), nil
}

// OpenStatement returns the text of a statement, and the identity of the node that has signed it.
func OpenStatement(statement []byte, ca *x509.Certificate) (text, signer string, err error) {
	at := bytes.Index(statement, certificateBegins)
	if at < 0 {
		return "", "", refuse(CodeStatement, "there is no certificate at the end: take the file as it was written")
	}
	by, err := NoteVerifier(statement[at+1:], ca)
	if err != nil {
		return "", "", err
	}
	n, err := note.Open(statement[:at], note.VerifierList(by))
	if err != nil {
		return "", "", refuseFor(CodeStatement, err, "this is not what %s has signed: ask the node again", by.Name())
	}
	return n.Text, by.Name(), nil
}
