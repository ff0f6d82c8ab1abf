package privacy

import (
	"context"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/privacy"
	"github.com/tradepost-crm/tradepost/crm/privacy/mention"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/store"
)

// An OpenSearch has the identifiers of an erased person for whom the masters still search.
type OpenSearch struct {
	List      string `json:"list"`      // see ToRepeat
	Encrypted []byte `json:"encrypted"` // a value whose key the last search destroys
}

// OpenSearches returns the open searches of a master. With an error, it returns those that it could read.
func OpenSearches(rd *store.Reader) (out []OpenSearch, _ error) {
	for erasure, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityErasure)) {
		if err != nil {
			return out, err
		}
		if !privacy.KeepsIdentifiers(erasure) {
			continue
		}
		stored, err := rd.Record(crm.EntityErasureSearch, privacy.Erasure{ID: erasure.ID}.SearchID())
		if err != nil {
			return out, err
		}
		if stored != nil && !stored.Deleted {
			out = append(out, OpenSearch{ToRepeat(erasure), crm.AppendValue(nil, stored.Value(crm.ErasureSearchIdentifiers))})
		}
	}
	return out, nil
}

// decrypt returns no identifiers if their key is destroyed or lost, which must not prevent a restore.
func (s OpenSearch) decrypt(a *app.App) (storedSearch, error) {
	v, _, err := crm.DecodeValue(s.Encrypted)
	if err != nil {
		return storedSearch{}, err
	}
	stored, err := decryptSearch(a, v)
	if code := crm.CodeOf(err); code == fieldcrypt.CodeKeyDestroyed || code == fieldcrypt.CodeNoKeys {
		return storedSearch{}, nil
	}
	return stored, err
}

// Mask returns a function that hides the certain mentions of the persons of all open searches in a text.
func Mask(rd *app.Reader) (func(string) string, error) {
	searches, err := OpenSearches(rd.Unscoped())
	if err != nil {
		return nil, err
	}
	var matchers []*mention.Matcher
	for _, s := range searches {
		stored, err := s.decrypt(rd.App)
		if err != nil {
			return nil, err
		}
		matchers = append(matchers, mention.NewMatcher(stored.Identifiers))
	}
	isUncertain := func(m mention.Match) bool { return m.Doubt != "" }
	return func(text string) string {
		for _, m := range matchers {
			text = mention.Replace(text, slices.DeleteFunc(m.Find(text), isUncertain), crm.ErasedText)
		}
		return text
	}, nil
}

// RecordImport sets [crm.NodeImportedAt] after data was imported or recovered from a node. That makes a backup and the
// open searches due. a must be a master's.
func RecordImport(ctx context.Context, a *app.App, from crm.NodeID) error {
	c := &app.Call{App: a, Caller: app.Caller{Actor: app.ClusterActor, Channel: app.System}, Consistency: crm.Consistency{Level: crm.Leader}}
	return queue.EditCurrent(ctx, c, "node.copy", func(rd *store.Reader, req *crm.Request) error {
		e, now := rd.Schema().EntityByID(crm.EntityNode), crm.InstantValue(a.Now())
		for node, err := range rd.Having(e, e.FieldByID(crm.NodeNumber), crm.IntegerValue(int64(from))) {
			if err != nil {
				return err
			}
			if node.Value(crm.NodeImportedAt).Equal(now) { // an equal value would keep its revision
				now = crm.InstantMillis(now.Time().UnixMilli() + 1)
			}
			queue.Update(rd, req, node, queue.Values{crm.NodeImportedAt: now})
		}
		return nil
	})
}
