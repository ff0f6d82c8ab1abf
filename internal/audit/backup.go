package audit

import (
	"archive/zip"
	"cmp"
	"errors"
	"io"
	"os"
	"path/filepath"

	"github.com/tradepost-crm/tradepost/crm"
)

// Bytes returns the approximate size of the log on disk.
func (l *Log) Bytes() int64 { return chargedBytes(l.cfg.Dir) }

// Backup writes the log and the node's archive as an uncompressed ZIP file, with one directory for each source.
func (l *Log) Backup(w io.Writer) error {
	sources, err := l.searcher.sources(0)
	if err := errors.Join(err, l.Flush()); err != nil {
		return err
	}
	z := zip.NewWriter(w)
	for _, s := range sources {
		add := func(name string, content []byte) error {
			f, err := z.CreateHeader(&zip.FileHeader{Name: s.name() + "/" + name})
			if err == nil {
				_, err = f.Write(content)
			}
			return err
		}
		statement, _ := readStatement(s.Dir) // before the segments, which may grow
		if s.Index == 0 {
			statement, err = l.cfg.Sign(checkpointText(l.cfg.Signer.Name(), l.Head(), l.cfg.Now()))
		}
		starts, listErr := listSegments(s.Dir)
		if err := errors.Join(err, listErr, add(statementFile, statement)); err != nil {
			return err
		}
		for _, first := range starts {
			segment, err := os.ReadFile(filepath.Join(s.Dir, segmentName(first)))
			if err == nil && len(segment) > 0 {
				err = add(segmentName(first), segment)
			}
			if ignoreExpired(err) != nil {
				return err
			}
		}
	}
	return z.Close()
}

// Restore adds the entries in a file from [Log.Backup] to the archive of the stopped master whose own log is own, unless
// it has them already. It unpacks the file next to itself. After an error, it continues with the remaining entries.
func Restore(file string, own Source) error {
	z, err := zip.OpenReader(file)
	if err != nil {
		return err
	}
	defer z.Close()
	unpacked := file + ".d"
	defer os.RemoveAll(unpacked)
	if err := os.CopyFS(unpacked, z); err != nil {
		return err
	}
	a, err := OpenArchive(ArchiveConfig{LogDir: own.Dir})
	if err != nil {
		return err
	}
	if c, _ := openCopy(own); c != nil { // a missing or corrupt log is restored like any other
		a.node(own.Node).copies = []*Copy{c}
	}
	sources, err := listCopies(unpacked)
	for _, s := range sources {
		err = errors.Join(err, a.with(s.Node, func(n *nodeArchive) error { return a.restore(n, s) }))
	}
	return err
}

func (a *Archive) restore(n *nodeArchive, s Source) error {
	r := newCopyReader(s.Dir, 0)
	c, damage := openCopy(s)
	if r.size = r.signed.Size; c != nil {
		r.size = c.Head.Size
	}
	for {
		read, err := r.Next()
		if crm.CodeOf(err) == crm.CodeCorrupt && r.oldest > r.position {
			damage = err
			continue
		}
		if err != nil || read.Start == read.End {
			return cmp.Or(err, damage)
		}
		x, err := decodeExcerpt(read.Data)
		if err == nil {
			_, err = a.store(n, x, nil)
		}
		if err != nil {
			return err
		}
	}
}
