package channel

import (
	"context"
	"errors"
	"regexp"
	"sync"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// A Writer commits edits that depend on the current state of a record, for input that can arrive several times at once.
// The zero value is ready for concurrent use.
type Writer struct{ locks [256]sync.Mutex }

const maxWriteAttempts = 4

var errNoChange = errors.New("nothing to change")

// Write is like app.App.Write, but runs one edit at a time for each key, and accepts an edit without ops. At a master, it
// builds the edit again if another master has created or changed the same records first.
func (w *Writer) Write(ctx context.Context, a *app.App, c app.Caller, key crm.RecordID, build app.Builder) (err error) {
	lock := &w.locks[key[len(key)-1]]
	lock.Lock()
	defer lock.Unlock()
	consistency := app.Local
	if a.Env().Master {
		consistency.Level = crm.Leader
	}
	for range maxWriteAttempts {
		_, err = a.Write(ctx, c, consistency, func(rd *store.Reader, req *crm.Request) error {
			switch err := build(rd, req); {
			case err != nil:
				return err
			case len(req.Ops) == 0:
				return errNoChange
			case a.Env().Master: // at a branch, a guard could reject an edit that is already acknowledged
				return addGuards(rd, req)
			}
			return nil
		})
		if errors.Is(err, errNoChange) {
			return nil
		}
		if code := crm.CodeOf(err); code != crm.CodeGuard && code != crm.CodeExists {
			break
		}
	}
	return err
}

func addGuards(rd *store.Reader, req *crm.Request) error {
	for _, op := range req.Ops {
		if op.Kind == crm.OpCreate { // concurrent creates of one ID would be combined, and the first values would win
			req.Guards = append(req.Guards, crm.Guard{Kind: crm.GuardAbsent, Entity: op.Entity, Record: op.Record})
		}
		if op.Kind != crm.OpPatch {
			continue
		}
		r, err := rd.Record(op.Entity, op.Record)
		if err != nil {
			return err
		}
		for _, c := range op.Cells {
			req.Guards = append(req.Guards, crm.Guard{Kind: crm.GuardEquals, Entity: op.Entity, Record: op.Record, Field: c.Field, Value: r.Value(c.Field)})
		}
	}
	return nil
}

var urlName = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{0,49}$`)

// CheckURLName validates the name of a phone line or form, which is part of its URL and of the actor of its edits.
func CheckURLName(name string) error {
	if !urlName.MatchString(name) {
		return app.Invalid("name", "use 1 to 50 lowercase letters, digits and hyphens, such as sales-lisbon")
	}
	return nil
}
