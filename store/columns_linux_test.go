package store

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// residentKiB returns the resident size of the process's mapping of a file.
func residentKiB(t *testing.T, path string) (kib int) {
	t.Helper()
	smaps, err := os.ReadFile("/proc/self/smaps")
	if err != nil {
		t.Skip(err)
	}
	_, mapping, _ := strings.Cut(string(smaps), path+"\n")
	_, rss, _ := strings.Cut(mapping, "\nRss:")
	if _, err := fmt.Sscan(rss, &kib); err != nil {
		t.Fatalf("find the mapping of %s: %v", path, err)
	}
	return kib
}

func TestColumns_LoadReleasesMappedPages(t *testing.T) {
	db := openBaseWithSchema(t)
	putDeals(t, db, recordsPerRelease+4000)
	readBase(t, db, func(rd *Reader) error {
		def, err := parseReport(rd.Schema(), 0)
		if err == nil {
			_, err = NewColumns(0).Run(t.Context(), rd, def)
		}
		return err
	})
	if got := residentKiB(t, db.Path()); got > 256 {
		t.Errorf("%d KiB of the file are resident after the report, want at most 256", got)
	}
}
