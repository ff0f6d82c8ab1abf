package replica

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/store"
)

// searchBase returns the number of records in the base that a search finds, even if the node is not ready.
func (b *branch) searchBase(text string) (n int) {
	b.t.Helper()
	b.want(b.base.View(func(tx *store.Tx) error {
		r, err := store.NewReader(tx, nil)
		if err != nil {
			return err
		}
		hits, err := r.Search(text, nil, 100)
		n = len(hits)
		return err
	}), nil)
	return n
}

// The parts of a bootstrap are stored without index rows, which are built before the node is ready. A record
// that has become unreadable by then restarts the bootstrap.
func TestBootstrap_IndexesAfterTheLastPart(t *testing.T) {
	for _, corrupt := range []bool{false, true} {
		t.Run(fmt.Sprint("corrupt ", corrupt), func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				m := newScriptedMaster(t)
				createAccounts(m, 300)
				m.partItems, m.stopAfterParts = 20, 12
				b := start(t, m, t.TempDir(), func(c *Config) { c.PartItems = 30 })
				m.disconnect()
				synctest.Wait()
				b.want(b.searchBase("bulk"), 0)
				data, err := os.ReadFile(b.base.Path())
				b.want(err, nil)
				b.want(bytes.Contains(data, []byte("bulk 11")), true)
				if corrupt {
					f, err := os.OpenFile(b.base.Path(), os.O_WRONLY, 0)
					b.want(err, nil)
					_, err = f.Write(bytes.ReplaceAll(data, []byte("bulk 11"), []byte("hulk 11")))
					b.want(errors.Join(err, f.Close()), nil)
				}
				m.set(func() { m.down, m.stopAfterParts = false, 0 })
				time.Sleep(5 * time.Minute)
				synctest.Wait()
				b.want(b.Ready(), nil)
				b.want(m.lastHello().Staged == 0, corrupt)
				b.want(b.searchBase("bulk 11"), 11)
				b.want(b.searchBase("bulk 299"), 1)
				b.wantSameAs(m)
				b.wantConsistent()
			})
		})
	}
}
