package cli

import (
	"context"
	"path/filepath"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
)

// Attach uploads a local file and attaches it to a record.
func Attach(ctx context.Context, c *Env, cl *client.Client, entity, id, path string) (api.UploadStatus, error) {
	f, err := c.Open(path)
	if err != nil {
		return api.UploadStatus{}, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return api.UploadStatus{}, err
	}
	return cl.Files().Attach(ctx, entity, id, client.FileInfo{Name: filepath.Base(path), Size: info.Size(), ModifiedAt: info.ModTime().UTC()}, f)
}
