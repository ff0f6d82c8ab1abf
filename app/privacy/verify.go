package privacy

import (
	"context"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/store"
)

// A ReadFunc calls fn with a reader of all of a node's records, like [app.Node.Read].
type ReadFunc func(ctx context.Context, c crm.Consistency, fn func(*store.Reader) error) (crm.Freshness, error)

// VerifyEncrypted decrypts the encrypted values of all live records with ring, and reports the results. It
// reads one page at a time, so that no transaction stays open for long. It returns the errors of read and
// ctx.
func VerifyEncrypted(ctx context.Context, read ReadFunc, ring *fieldcrypt.Ring) (report fieldcrypt.Report, err error) {
	local := crm.Consistency{Level: crm.Local}
	var schema *crm.Schema
	if _, err := read(ctx, local, func(r *store.Reader) error { schema = r.Schema(); return nil }); err != nil {
		return report, err
	}
	for _, e := range schema.Entities {
		fields := encryptedFields(e)
		var page store.Page
		for more := len(fields) > 0; more; more = page.Next != "" {
			if err := ctx.Err(); err != nil {
				return report, err
			}
			l := query.List{Entity: e, Limit: query.MaxLimit, Cursor: page.Next, Fields: fields}
			_, err := read(ctx, local, func(r *store.Reader) (err error) {
				if page = (store.Page{}); r.Schema().EntityByID(e.ID) != nil { // a restore can remove a custom entity
					page, err = r.List(l)
				}
				return err
			})
			if err != nil {
				return report, err
			}
			for _, rec := range page.Records {
				for _, f := range fields {
					report.Add(ring, e, f, rec)
				}
			}
		}
	}
	return report, nil
}
