package importer

import (
	"archive/zip"
	"hash/crc32"
	"io"
	"io/fs"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// storedZIP returns an uncompressed archive of names and contents. edit may change each header.
func storedZIP(edit func(*zip.FileHeader), files ...string) string {
	var b strings.Builder
	z := zip.NewWriter(&b)
	for ; len(files) > 0; files = files[2:] {
		size := uint64(len(files[1]))
		header := &zip.FileHeader{Name: files[0], CRC32: crc32.ChecksumIEEE([]byte(files[1])), CompressedSize64: size, UncompressedSize64: size}
		if edit != nil {
			edit(header)
		}
		w, _ := z.CreateRaw(header)
		_, _ = io.WriteString(w, files[1])
	}
	z.Close()
	return b.String()
}

// unpack returns "NAME=CONTENT" for each member.
func unpack(content string) (members []string, err error) {
	a, err := OpenArchive(File{Name: "export.zip"}, strings.NewReader(content), int64(len(content)))
	if err != nil {
		return nil, err
	}
	for name := range a.Members() {
		f, _ := a.File(name)
		r, err := f.Open()
		if err != nil {
			return nil, err
		}
		b, err := io.ReadAll(r)
		if err != nil {
			return nil, err
		}
		members = append(members, name+"="+string(b))
	}
	return members, nil
}

func TestOpenArchive_NamesMembers(t *testing.T) {
	var compressedPart strings.Builder
	z := zip.NewWriter(&compressedPart)
	w, _ := z.Create("deals.zip")
	_, _ = io.WriteString(w, storedZIP(nil, "export/deals.csv", "1"))
	must(t, z.Close())
	for want, content := range map[string]string{
		"a.csv=1 files/b.zip=2": storedZIP(nil, "x/", "", "./x/y/a.csv", "1", `x\y\files\b.zip`, "2", "__MACOSX/x/a", "", "x/.DS_Store", ""),
		"a/x.csv=1 ab/x.csv=2":  storedZIP(nil, "ab/x.csv", "2", "a/x.csv", "1"),
		"deals.csv=1":           compressedPart.String(),
		"3.zip/Task.csv=3 Attachments/00P=2 Task.csv=1 inner.zip=4": storedZIP(nil, "x/1.ZIP", storedZIP(nil, "Task.csv", "1"),
			"x/2.zip", storedZIP(nil, "Attachments/00P", "2"), "x/3.zip", storedZIP(nil, "Task.csv", "3", "inner.zip", "4")),
	} {
		if got, err := unpack(content); strings.Join(got, " ") != want {
			t.Errorf("got %q, %v; want %s", got, err, want)
		}
	}
}

func TestOpenArchive_RefusesBadInput(t *testing.T) {
	with := func(edit func(*zip.FileHeader)) string { return storedZIP(edit, "a.csv", "text") }
	large := with(func(h *zip.FileHeader) { h.UncompressedSize64 = 200 << 20 })
	for i, c := range []struct{ content, want string }{
		{storedZIP(nil, "a/../../b.csv", ""), "leads outside"},
		{storedZIP(nil, `..\b.csv`, ""), "leads outside"},
		{storedZIP(nil, `C:\b.csv`, ""), "leads outside"},
		{storedZIP(nil, "1.zip", storedZIP(nil, "/etc/passwd", "")), "leads outside"},
		{storedZIP(nil, "a\x1b.csv", ""), "invalid name"},
		{storedZIP(nil, ".", ""), "invalid name"},
		{storedZIP(nil, "a.csv", "1", "./a.csv", "2"), "two files named"},
		{storedZIP(nil, "a/", ""), "no files"},
		{with(func(h *zip.FileHeader) { h.SetMode(fs.ModeSymlink) }), "symbolic link"},
		{with(func(h *zip.FileHeader) { h.Flags = 1 }), "password"},
		{with(func(h *zip.FileHeader) { h.Method = 9 }), "compression method"},
		{with(func(h *zip.FileHeader) { h.UncompressedSize64 = 1 << 63 }), "unpacks to more"},
		{storedZIP(nil, "1.zip", large, "2.zip", large), "unpacks to more"},
		{with(func(h *zip.FileHeader) { h.Name, h.Method, h.UncompressedSize64 = "1.zip", zip.Deflate, 40<<20 }), "within the archive"},
		{with(func(h *zip.FileHeader) { h.UncompressedSize64 = 1 }), "damaged"},
		{with(func(h *zip.FileHeader) { h.CRC32++ }), "damaged"},
		{with(nil)[:60], "damaged"},
	} {
		if _, err := unpack(c.content); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("case %d: got %v, want %q", i, err, c.want)
		}
	}
}

func TestIsArchive_TellsWorkbooksFromArchivesOfThem(t *testing.T) {
	book := storedZIP(nil, "[Content_Types].xml", "", "xl/workbook.xml", "")
	for content, want := range map[string]bool{book: false, storedZIP(nil, "a.xlsx", book): true, storedZIP(nil): true, "PK,name\n": false} {
		if IsArchive("export", []byte(content)) != want {
			t.Errorf("%.60q: want %v", content, want)
		}
	}
}

func FuzzOpenArchive(f *testing.F) {
	f.Add(storedZIP(nil, "x/a.csv", "1", "x/1.zip", storedZIP(nil, "a.csv", "2", `b\c`, "3")))
	f.Fuzz(func(t *testing.T, content string) {
		a, err := OpenArchive(File{}, strings.NewReader(content), int64(len(content)))
		if err != nil {
			if code := crm.CodeOf(err); code != crm.CodeInvalid && code != crm.CodeTooLarge {
				t.Fatal(err)
			}
			return
		}
		for name := range a.Members() {
			if _, ok := a.File(name); !ok || !fs.ValidPath(name) {
				t.Errorf("invalid member %q", name)
			}
		}
	})
}
