package importer

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"path"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/bounded"
)

// Limits on an archive together with its parts.
const (
	maxArchiveDirectory = 16 << 20 // bytes of the list of files, which is about 200,000 files
	maxMemberName       = 1024     // bytes
	maxArchiveParts     = 1000
	maxBufferedParts    = 32 << 20 // bytes of the parts that were compressed again, and so have no random access

	// An archive may unpack to maxArchiveRatio times its size, within these bounds in bytes.
	maxArchiveRatio    = 200
	minArchiveUnpacked = 256 << 20
	maxArchiveUnpacked = 64 << 30
)

// An Archive is an opened ZIP file. Only the list of its members is in memory. It is safe for concurrent use.
//
// A member's name is a relative path with forward slashes, without the folders that enclose the whole archive. A ZIP
// file at the top level is a part, and its members take its place. If the name of one is taken, it is "PART.zip/NAME".
// Folders and the files that an operating system adds are left out.
type Archive struct {
	upload  File
	members []member // sorted by name
}

type member struct {
	name string
	*zip.File
}

// OpenArchive lists the members of a ZIP file of size bytes. They inherit the Limiter and UploadedAt of upload, whose
// Open is not used. The error has code too_large or invalid, or comes from content.
func OpenArchive(upload File, content io.ReaderAt, size int64) (*Archive, error) {
	budget := archiveBudget{directory: maxArchiveDirectory, buffered: maxBufferedParts,
		unpacked: uint64(min(max(maxArchiveRatio*size, minArchiveUnpacked), maxArchiveUnpacked))}
	members, err := budget.list(upload.Name, content, size)
	if err != nil {
		return nil, err
	}
	if members, err = budget.expandParts(upload.Name, content, members); err != nil {
		return nil, err
	}
	if len(members) == 0 {
		return nil, archiveError(crm.CodeInvalid, upload.Name, "the archive has no files")
	}
	return &Archive{upload, members}, nil
}

// Name returns the name of the ZIP file.
func (a *Archive) Name() string { return a.upload.Name }

// Members yields the name and the size in bytes of each member, sorted by name.
func (a *Archive) Members() iter.Seq2[string, int64] {
	return func(yield func(string, int64) bool) {
		for _, m := range a.members {
			if !yield(m.name, int64(m.UncompressedSize64)) {
				return
			}
		}
	}
}

// File returns the member with exactly this name. Reading a damaged one fails with code invalid.
func (a *Archive) File(name string) (f File, ok bool) {
	m, ok := a.member(name)
	if !ok {
		return f, false
	}
	return File{Name: name, Open: m.open, Limiter: a.upload.Limiter, UploadedAt: a.upload.UploadedAt}, true
}

func (a *Archive) member(name string) (member, bool) {
	i, ok := slices.BinarySearchFunc(a.members, member{name: name}, compareMembers)
	if !ok {
		return member{}, false
	}
	return a.members[i], true
}

func compareMembers(a, b member) int { return strings.Compare(a.name, b.name) }

func (m member) isPart() bool {
	return !strings.Contains(m.name, "/") && strings.EqualFold(path.Ext(m.name), ".zip")
}

func (m member) open() (io.ReadCloser, error) {
	r, err := m.Open()
	if err != nil {
		return nil, damagedError(m.name, err)
	}
	return memberReader{r, m.name}, nil
}

// A memberReader explains the errors of package zip.
type memberReader struct {
	io.ReadCloser
	name string
}

func (r memberReader) Read(p []byte) (int, error) {
	n, err := r.ReadCloser.Read(p)
	if err != nil && err != io.EOF {
		err = damagedError(r.name, err)
	}
	return n, err
}

// An archiveBudget has the bytes that are left of an archive's limits.
type archiveBudget struct {
	directory          int64
	unpacked, buffered uint64
}

// directoryEntryBytes is the size of the fixed part of an entry in the list of files.
const directoryEntryBytes = 46

// list returns the members of one ZIP file, sorted by name.
func (b *archiveBudget) list(archive string, content io.ReaderAt, size int64) ([]member, error) {
	files, err := bounded.ZIPFilesUpTo(content, size, b.directory)
	if errors.Is(err, bounded.ErrDirectory) {
		return nil, archiveError(crm.CodeTooLarge, archive, "the archive has too many files; import it in parts")
	}
	if err != nil {
		return nil, damagedError(archive, err)
	}
	var members []member
	for _, f := range files {
		b.directory -= int64(directoryEntryBytes + len(f.Name) + len(f.Extra) + len(f.Comment))
		name := strings.ToValidUTF8(strings.ReplaceAll(f.Name, `\`, "/"), "_")
		if err := checkMember(archive, name, f); err != nil {
			return nil, err
		}
		if strings.HasSuffix(name, "/") || f.Mode().IsDir() || isSystemFile(name) {
			continue
		}
		if f.UncompressedSize64 > b.unpacked {
			return nil, archiveError(crm.CodeTooLarge, archive,
				"the archive unpacks to more than %d times its size, or to more than %d GiB; import it in parts, or without compression",
				maxArchiveRatio, maxArchiveUnpacked>>30)
		}
		b.unpacked -= f.UncompressedSize64
		members = append(members, member{path.Clean(name), f})
	}
	return members, sortMembers(archive, members)
}

// checkMember refuses what no export contains, and what package zip cannot read.
func checkMember(archive, name string, f *zip.File) error {
	const encryptedFlag = 1
	refuse := func(format string) error { return archiveError(crm.CodeInvalid, archive, format, name) }
	hasDrive := len(name) > 2 && name[1:3] == ":/"
	switch {
	case name == "" || path.Base(name) == "." && !strings.HasSuffix(name, "/") ||
		len(name) > maxMemberName || strings.ContainsFunc(name, func(r rune) bool { return r < ' ' }):
		return refuse("the archive has a file with the invalid name %.80q; rename it")
	case name[0] == '/' && name != "/" || hasDrive || slices.Contains(strings.Split(name, "/"), ".."):
		return refuse("the path %q leads outside the archive; export the data again")
	case f.Mode().Type()&^(fs.ModeDir|fs.ModeNamedPipe) != 0: // zip marks its standard input as a pipe
		return refuse("%q is a symbolic link or a device; replace it with a regular file")
	case f.Flags&encryptedFlag != 0:
		return refuse("%q is protected by a password; extract the archive, and import the folder")
	case f.Method != zip.Store && f.Method != zip.Deflate:
		return refuse("%q has an unsupported compression method; extract the archive, and import the folder")
	}
	return nil
}

func isSystemFile(name string) bool {
	base := path.Base(name)
	return strings.Contains("/"+name, "/__MACOSX/") || strings.HasPrefix(base, "._") ||
		slices.Contains([]string{".DS_Store", "Thumbs.db", "desktop.ini"}, base)
}

// sortMembers sorts by name, and refuses equal names.
func sortMembers(archive string, members []member) error {
	slices.SortFunc(members, compareMembers)
	for i := 1; i < len(members); i++ {
		if name := members[i].name; name == members[i-1].name {
			return archiveError(crm.CodeInvalid, archive, "the archive has two files named %q; remove one", name)
		}
	}
	return nil
}

// trimEnclosingFolders removes the folders that all the sorted members are in. It keeps those of a part that has only
// attachments, because other parts refer to them by path.
func trimEnclosingFolders(members []member) {
	if len(members) == 0 {
		return
	}
	prefix, _ := path.Split(members[0].name)
	for !strings.HasPrefix(members[len(members)-1].name, prefix) {
		prefix, _ = path.Split(strings.TrimSuffix(prefix, "/"))
	}
	if slices.ContainsFunc(members, func(m member) bool { return path.Ext(m.name) != "" }) {
		for i := range members {
			members[i].name = members[i].name[len(prefix):]
		}
	}
}

// expandParts replaces each part with its members. A ZIP file within a part is an ordinary member.
func (b *archiveBudget) expandParts(archive string, content io.ReaderAt, members []member) ([]member, error) {
	trimEnclosingFolders(members)
	if !slices.ContainsFunc(members, member.isPart) {
		return members, nil
	}
	var out, parts []member
	taken := map[string]bool{}
	for _, m := range members {
		if m.isPart() {
			parts = append(parts, m)
		} else {
			out, taken[m.name] = append(out, m), true
		}
	}
	if len(parts) > maxArchiveParts {
		return nil, archiveError(crm.CodeTooLarge, archive, "the archive has too many files; import it in parts")
	}
	for _, part := range parts {
		partContent, err := b.openPart(content, part)
		if err != nil {
			return nil, err
		}
		inner, err := b.list(part.name, partContent, int64(part.UncompressedSize64))
		if err != nil {
			return nil, err
		}
		trimEnclosingFolders(inner)
		for _, m := range inner {
			if taken[m.name] {
				m.name = part.name + "/" + m.name
			}
			out, taken[m.name] = append(out, m), true
		}
	}
	return out, sortMembers(archive, out)
}

func (b *archiveBudget) openPart(content io.ReaderAt, part member) (io.ReaderAt, error) {
	if part.Method == zip.Store {
		offset, err := part.DataOffset()
		return io.NewSectionReader(content, offset, int64(part.UncompressedSize64)), damagedError(part.name, err)
	}
	if part.UncompressedSize64 > b.buffered {
		return nil, archiveError(crm.CodeTooLarge, part.name,
			"the ZIP files within the archive have more than %d MiB; extract the archive, and import the folder", maxBufferedParts>>20)
	}
	b.buffered -= part.UncompressedSize64
	r, err := part.open()
	if err != nil {
		return nil, err
	}
	defer r.Close()
	buffer := make([]byte, part.UncompressedSize64)
	_, err = io.ReadFull(r, buffer)
	return bytes.NewReader(buffer), damagedError(part.name, err)
}

func archiveError(code crm.Code, name, format string, args ...any) error {
	return &crm.Error{Code: code, Op: "read archive", Item: name, Message: fmt.Sprintf(format, args...)}
}

// damagedError explains an error of package zip. It returns nil and the errors of the storage unchanged.
func damagedError(name string, err error) error {
	if _, fromStorage := errors.AsType[*crm.Error](err); err == nil || fromStorage || isCanceled(err) {
		return err
	}
	return archiveError(crm.CodeInvalid, name, "the ZIP file is damaged or incomplete; download it again")
}
