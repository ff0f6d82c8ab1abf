package auth

import (
	"testing"

	"golang.org/x/mod/sumdb/note"
)

func TestNoteSigner(t *testing.T) {
	ca := mustCA(t, cluster)
	n := mustNodeCert(t, ca, RoleReplica, 7)
	msg, err := note.Sign(&note.Note{Text: "hello\n"}, n.NoteSigner())
	if err != nil {
		t.Fatal(err)
	}
	v, err := NoteVerifier(certPEM(n.Cert), ca.Cert)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := note.Open(msg, note.VerifierList(v)); err != nil || got.Sigs[0].Name != n.Identity.String() {
		t.Errorf("got %+v, %v", got, err)
	}
	other, err := NoteVerifier(certPEM(mustNodeCert(t, ca, RoleReplica, 8).Cert), ca.Cert)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := note.Open(msg, note.VerifierList(other)); err == nil {
		t.Error("the note verified with another node's certificate")
	}
	if _, err := NoteVerifier(certPEM(n.Cert), mustCA(t, cluster).Cert); CodeOf(err) != CodeCertWrongCA {
		t.Errorf("a certificate of another CA: %v", err)
	}
	if _, err := NoteVerifier([]byte("x"), ca.Cert); CodeOf(err) != CodeCertInvalid {
		t.Errorf("no certificate: %v", err)
	}
}
