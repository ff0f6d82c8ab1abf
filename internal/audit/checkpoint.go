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

// A Head stands for the first Size entries of a log and their order.
type Head struct {
	Size int64
	Root tlog.Hash
}

// String writes the head as SIZE:ROOT.
func (h Head) String() string { return fmt.Sprintf("%d:%s", h.Size, h.Root) }

// ParseHead reads what String wrote.
func ParseHead(text string) (h Head, err error) {
	size, root, _ := strings.Cut(text, ":")
	h.Size, err = strconv.ParseInt(size, 10, 64)
	if err == nil && h.Size >= 0 {
		h.Root, err = parseHash(root)
	}
	if err != nil || h.Size < 0 {
		return h, fmt.Errorf("%.80q is no head, such as 1234:q83vEjRWeJq83vEjRWeJq83vEjRWeJq83vEjRWeJq80=", text)
	}
	return h, nil
}

// A Checkpoint is a head that its node has signed.
type Checkpoint struct {
	Head
	Origin string    // the signer: the node's identity
	Time   time.Time // by the node's clock
	Note   []byte    // as signed

	Signers []string // identities of all whose signature was checked, that of the log's node first
}

// checkpointsFile has one signed note after the other.
const checkpointsFile = "checkpoints"

// sign makes a checkpoint: a note (https://c2sp.org/signed-note) of the name of the
// log, its size, its root hash and the time.
func sign(h Head, at time.Time, signer note.Signer) ([]byte, error) {
	return note.Sign(&note.Note{Text: fmt.Sprintf("%s\n%d\n%s\n%s\n", signer.Name(), h.Size, h.Root, at.UTC().Format(time.RFC3339))}, signer)
}

// openCheckpoint checks the signature and reads what was signed.
func openCheckpoint(msg []byte, known note.Verifiers) (Checkpoint, error) {
	n, err := note.Open(msg, known)
	if err != nil {
		return Checkpoint{}, err
	}
	c, err := parseCheckpoint(n.Text)
	c.Note = msg
	for _, s := range n.Sigs {
		c.Signers = append(c.Signers, s.Name)
	}
	if err == nil && c.Origin != n.Sigs[0].Name {
		err = fmt.Errorf("the checkpoint is of %s, but signed by %s", c.Origin, n.Sigs[0].Name)
	}
	return c, err
}

// readCheckpoint reads a note without looking at its signatures.
func readCheckpoint(msg []byte) (Checkpoint, error) {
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

// readNotes returns the checkpoints of a log as they were signed, without looking
// at the signatures. One that was not finished is left out.
func readNotes(dir string) (notes [][]byte, err error) {
	b, err := os.ReadFile(filepath.Join(dir, checkpointsFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for len(b) > 0 {
		text := bytes.Index(b, []byte("\n\n"))
		if text < 0 {
			break
		}
		signatures := bytes.Index(b[text+2:], []byte("\n\n"))
		if signatures < 0 {
			break
		}
		end := text + 2 + signatures + 1
		notes, b = append(notes, b[:end:end]), b[end+1:]
	}
	return notes, err
}

// lastSigned returns the newest checkpoint of the node's own file, nothing if there
// is none, and the length of the file without what was not finished.
func lastSigned(dir string) (c Checkpoint, size int64, err error) {
	notes, err := readNotes(dir)
	if err != nil || len(notes) == 0 {
		return c, 0, err
	}
	for _, n := range notes {
		size += int64(len(n)) + 1
	}
	c, err = readCheckpoint(notes[len(notes)-1])
	return c, size, err
}
