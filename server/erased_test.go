package server

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/recovery"
)

// TestRestore_ErasesAgain: who was erased after the backup is gone before the restored master
// serves anybody; who was not is there.
func TestRestore_ErasesAgain(t *testing.T) { inVirtualTime(t, testRestoreErasesAgain) }

func testRestoreErasesAgain(t *testing.T) {
	s, _ := newStopped(t)
	m, ctx := run(t, s), t.Context()
	var made []string
	for _, name := range []string{"Xylandersson", "Silva"} {
		var c client.Edited
		eventually(t, func() (err error) {
			c, err = m.api.Create(ctx, "contact", api.Fields{"last_name": name}, client.Wait(10*time.Second))
			return err
		})
		made = append(made, c.Item.ID)
	}
	backup := filepath.Join(t.TempDir(), "before.db")
	_, err := SaveBackup(ctx, backup, func(w io.Writer) error { return m.writeBackup(ctx, w) })
	must(t, err)
	_, err = m.api.ErasePerson(ctx, api.Forgetting{Of: []string{"contact:" + made[0]}, Reason: "asked"})
	must(t, err)
	eventually(t, func() error {
		if noted, err := datadir.ReadErased(s); err != nil || len(noted) != 1 {
			return errors.Join(err, errors.New("the erasure is not noted"))
		}
		return nil
	})
	m.stop()
	for again := range 2 {
		done, err := recovery.Restore(ctx, s, backup, config.Env{Logger: quiet.Logger, Now: time.Now})
		if err != nil || done.Again != 1-again {
			t.Fatalf("restore: %+v, %v", done, err)
		}
		m = run(t, s)
		if rec := m.record(t, "contact", made[0]); !rec.Erased() {
			t.Errorf("after a restore she is there: %v", rec)
		}
		if _, _, err := m.api.Get(ctx, "contact", made[1], client.Asked{}); err != nil {
			t.Errorf("who was not erased: %v", err)
		}
		backup = filepath.Join(t.TempDir(), "after.db")
		_, err = SaveBackup(ctx, backup, func(w io.Writer) error { return m.writeBackup(ctx, w) })
		must(t, err)
		m.stop()
	}
	if noted, err := datadir.ReadErased(s); err != nil || strings.Join(noted, " ") != "contact:"+made[0] {
		t.Errorf("the list is %v, %v", noted, err)
	}
}

// TestNoteErased: the keys of sealed fields and the files of jobs are tended side by side, and both note
// who was erased.
func TestNoteErased(t *testing.T) {
	n := &Node{set: config.Settings{Dir: t.TempDir()}}
	keys := keySync{node: n}
	var noting sync.WaitGroup
	for i := range 20 {
		noting.Go(func() {
			if err := keys.noteErased([]string{fmt.Sprint("contact:", i)}); err != nil {
				t.Error(err)
			}
		})
	}
	noting.Wait()
	if noted, err := datadir.ReadErased(n.set); err != nil || len(noted) != 20 {
		t.Errorf("%d of 20 persons are noted, %v", len(noted), err)
	}
}
