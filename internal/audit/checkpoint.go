package audit

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"
)

// A Head is a Merkle tree head. It commits to the first Size entries of a log and their order.
type Head struct {
	Size int64
	Root tlog.Hash
}

// String formats the tree head as SIZE:ROOT.
func (h Head) String() string { return fmt.Sprintf("%d:%s", h.Size, h.Root) }

// ParseHead parses the output of [Head.String].
func ParseHead(text string) (h Head, err error) {
	size, root, _ := strings.Cut(text, ":")
	h.Size, err = strconv.ParseInt(size, 10, 64)
	if err == nil && h.Size >= 0 {
		h.Root, err = parseHash(root)
	}
	if err != nil || h.Size < 0 {
		return h, fmt.Errorf("invalid tree head %.80q: use SIZE:ROOT, such as 1234:q83vEjRWeJq83vEjRWeJq83vEjRWeJq83vEjRWeJq80=", text)
	}
	return h, nil
}

// A Checkpoint is a tree head signed by the node that owns the log.
type Checkpoint struct {
	Head
	Origin string    // the signer: the node's identity
	Time   time.Time // according to the node's clock
	Note   []byte    // the signed note

	Signers []string // identities of all verified signers, starting with the node that owns the log
}

// checkpointsFile holds a sequence of signed notes.
const checkpointsFile = "checkpoints"

// signCheckpoint creates a checkpoint: a signed note (https://c2sp.org/signed-note) with the log's name,
// size and root hash, and the time.
func signCheckpoint(h Head, at time.Time, signer note.Signer) ([]byte, error) {
	return note.Sign(&note.Note{Text: checkpointText(signer.Name(), h, at)}, signer)
}

func checkpointText(origin string, h Head, at time.Time) string {
	return fmt.Sprintf("%s\n%d\n%s\n%s\n", origin, h.Size, h.Root, at.UTC().Format(time.RFC3339))
}

// verifyCheckpoint verifies the signatures and parses the checkpoint.
func verifyCheckpoint(msg []byte, verifiers note.Verifiers) (Checkpoint, error) {
	n, err := note.Open(msg, verifiers)
	if err != nil {
		return Checkpoint{}, err
	}
	c, err := parseCheckpoint(n.Text)
	c.Note = msg
	for _, s := range n.Sigs {
		c.Signers = append(c.Signers, s.Name)
	}
	if err == nil && c.Origin != n.Sigs[0].Name {
		err = fmt.Errorf("the checkpoint belongs to %s but is signed by %s", c.Origin, n.Sigs[0].Name)
	}
	return c, err
}

// parseUnverifiedCheckpoint parses a checkpoint without verifying its signatures.
func parseUnverifiedCheckpoint(msg []byte) (Checkpoint, error) {
	text, _, _ := strings.Cut(string(msg), "\n\n")
	return parseCheckpoint(text + "\n")
}

func parseCheckpoint(text string) (c Checkpoint, err error) {
	lines := strings.Split(text, "\n")
	if len(lines) < 5 {
		return c, errors.New("the checkpoint has too few lines")
	}
	c.Origin = lines[0]
	var errs [3]error
	c.Size, errs[0] = strconv.ParseInt(lines[1], 10, 64)
	c.Root, errs[1] = parseHash(lines[2])
	c.Time, errs[2] = time.Parse(time.RFC3339, lines[3])
	if err = errors.Join(errs[:]...); err == nil && c.Size < 0 {
		err = errors.New("the checkpoint has a negative size")
	}
	return c, err
}

func parseHash(s string) (h tlog.Hash, err error) {
	b, err := base64.StdEncoding.Strict().DecodeString(s)
	if err != nil || len(b) != len(h) {
		return h, fmt.Errorf("%.60q is not a hash", s)
	}
	return tlog.Hash(b), nil
}

// readNotes returns the signed notes of a log without verifying them. A partially written note is skipped.
func readNotes(dir string) (notes [][]byte, err error) {
	b, err := os.ReadFile(filepath.Join(dir, checkpointsFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for len(b) > 0 {
		textLen := bytes.Index(b, []byte("\n\n"))
		if textLen < 0 {
			break
		}
		signaturesLen := bytes.Index(b[textLen+2:], []byte("\n\n"))
		if signaturesLen < 0 {
			break
		}
		end := textLen + 2 + signaturesLen + 1
		notes, b = append(notes, b[:end:end]), b[end+1:]
	}
	return notes, err
}

// lastCheckpoint returns the node's latest checkpoint (zero if there is none) and the length of the
// checkpoints file, excluding any partially written note.
func lastCheckpoint(dir string) (c Checkpoint, size int64, err error) {
	notes, err := readNotes(dir)
	if err != nil || len(notes) == 0 {
		return c, 0, err
	}
	for _, n := range notes {
		size += int64(len(n)) + 1
	}
	c, err = parseUnverifiedCheckpoint(notes[len(notes)-1])
	return c, size, err
}
