package privacy

import (
	"context"
	"errors"
	"iter"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/privacy/filesearch"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/privacy"
	"github.com/tradepost-crm/tradepost/crm/privacy/mention"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/blobsync"
)

// A file is an attachment whose content has yet to be searched.
type file struct {
	id      crm.RecordID
	content blob.ID
}

// filesToSearch returns the files that may hold text and are not in done, including those in the recycle bin.
func filesToSearch(rd *store.Reader, done map[crm.RecordID]privacy.FileResult) (files []file, err error) {
	e := rd.Schema().EntityByID(catalog.File)
	for _, records := range []iter.Seq2[*crm.Record, error]{rd.Scan(e), rd.Recent(true, nil)} {
		for r, err := range records {
			if err != nil {
				return nil, err
			}
			if _, searched := done[r.ID]; searched || r.Entity != e.ID {
				continue
			}
			class, format, _ := strings.Cut(e.Row(r).Text(field.Type), "/")
			if content, ok := blobsync.IDOf(e, r); ok && class != "image" && class != "video" && class != "audio" && format != "pdf" {
				files = append(files, file{r.ID, content})
			}
		}
	}
	return files, nil
}

// searchFiles adds a result for each file that matches or could be read to its end. A branch downloads nothing.
func searchFiles(ctx context.Context, env app.Env, files []file, m *mention.Matcher, results map[crm.RecordID]privacy.FileResult) error {
	for _, f := range files {
		if env.Blobs == nil || !env.Master && !env.Blobs.IsLocal(f.content) {
			continue
		}
		var best *mention.Match
		content, err := env.Blobs.Open(ctx, f.content)
		if err == nil {
			best, err = filesearch.Find(m, content, f.content.Size, maxSearchedBytes)
			err = errors.Join(err, content.Close())
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err == nil || best != nil { // the receipt counts the others
			results[f.id] = privacy.FileResult{Match: best}
		}
	}
	return nil
}

const maxSearchedBytes = 64 << 20 // of one file, after decompression
