package server

import (
	"fmt"
	"sync"
	"testing"

	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

// Key maintenance and the purging of job files run concurrently, and both update the list of erased
// persons.
func TestRecordErased_Concurrent(t *testing.T) {
	n := &Node{settings: config.Settings{Dir: t.TempDir()}}
	keys := keySync{node: n}
	var wg sync.WaitGroup
	for i := range 20 {
		wg.Go(func() {
			if err := keys.recordErased([]string{fmt.Sprint("contact:", i)}); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	if recorded, err := datadir.ReadErased(n.settings); err != nil || len(recorded) != 20 {
		t.Errorf("recorded %d of 20 persons, %v", len(recorded), err)
	}
}
