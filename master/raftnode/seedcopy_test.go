package raftnode

import (
	"path/filepath"
	"testing"

	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/store"
)

// The seed copy contains customer data, so other users on the machine must not be able to read it.
func TestSeedStore_IsPrivate(t *testing.T) {
	dir := t.TempDir()
	db, err := fsm.Open(fsm.Config{Business: rule.Business{}, Path: filepath.Join(dir, "master.db"), Store: store.Options{NoSync: true}})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	s := newSeedStore(dir, db)
	defer s.drop()
	f, _, _, err := s.open()
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		t.Fatal(err)
	}
	if mode := info.Mode().Perm(); mode != 0o600 {
		t.Errorf("the copy has mode %o", mode)
	}
}
