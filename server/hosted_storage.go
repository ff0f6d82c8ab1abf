package server

import (
	"context"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/store"
)

// maxContentSizeAge is how long the size of the file content is reused while the number of files stays the same.
const maxContentSizeAge = 10 * time.Second

// A storageMeter measures what counts toward a hosted organization's storage quota. It takes the size of file content
// from the records, so it includes unfinished uploads and the recycle bin, and does not depend on the store.
type storageMeter struct {
	master *master.Master
	now    func() time.Time

	mu           sync.Mutex // protects the last measurement
	measuredAt   time.Time
	files        int
	contentBytes int64
}

// UsedBytes returns the size of the database and the file content.
func (m *storageMeter) UsedBytes() (int64, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	database, err := m.master.UsedBytes()
	if err == nil {
		_, err = m.master.Read(context.Background(), app.Local, m.measureContent)
	}
	return database + m.contentBytes, err
}

func (m *storageMeter) measureContent(rd *store.Reader) error {
	files, err := rd.Count(catalog.File)
	if err != nil || files == m.files && m.now().Sub(m.measuredAt) < maxContentSizeAge {
		return err
	}
	var total int64
	for rec, err := range rd.BlobOwners() {
		if err != nil {
			return err
		}
		size := rec.Value(rd.Schema().EntityByID(rec.Entity).Blob.Size).Int()
		total += min(max(size, 0), crm.MaxBlob) // a branch can send any number
	}
	m.measuredAt, m.files, m.contentBytes = m.now(), files, total
	return nil
}
