package servertest

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/store"
)

// templates holds the files of stopped masters. Copying them is much faster than creating a cluster.
var templates = struct {
	sync.Mutex
	files map[templateKey]map[string]templateFile
}{files: map[templateKey]map[string]templateFile{}}

type templateFile struct {
	data []byte // without the zeros at the end, which are most of a preallocated file
	size int64
	mode fs.FileMode
}

// A templateKey is the part of a configuration that a new cluster stores.
type templateKey struct {
	seed      *Seed
	createdAt time.Time
	city      string
	protocol  uint16
}

// A Seed is data that many tests start with. Fill creates it once, and each test gets a copy.
type Seed struct{ Fill func(testing.TB, *Node) }

// NewMaster is like the function [NewMaster], but the cluster has the seed's data.
func (seed *Seed) NewMaster(t testing.TB, options ...Option) *Node {
	t.Helper()
	s, env := configure(Settings(t), Env(), options)
	return startFromTemplate(t, s, env, seed)
}

// startFromTemplate starts a copy of a cluster that was created in the last minutes on the clock of env.
func startFromTemplate(t testing.TB, s config.Settings, env config.Env, seed *Seed) *Node {
	t.Helper()
	createdAt := env.Now().UTC().Truncate(10 * time.Minute).Add(-time.Minute)
	for name, file := range template(t, templateKey{seed, createdAt, s.City, env.Protocol}) {
		path := s.Path(name)
		Must(t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, file.data, file.mode)))
		Must(t, os.Truncate(path, file.size))
	}
	n := Start(t, s, WithEnv(env))
	Eventually(t, n.App().Ready)
	n.announceAddresses(t)
	return n
}

func template(t testing.TB, key templateKey) map[string]templateFile {
	t.Helper()
	templates.Lock()
	defer templates.Unlock()
	if files := templates.files[key]; files != nil {
		return files
	}
	n := InitMaster(t, WithClock(NewClock(key.createdAt)), func(s *config.Settings, env *config.Env) {
		s.City, env.Protocol = key.city, key.protocol
	})
	if key.seed != nil {
		key.seed.Fill(t, n)
	}
	n.Stop()
	dir, files := os.DirFS(n.Settings.Dir), map[string]templateFile{}
	Must(t, fs.WalkDir(dir, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || name == config.FileName {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		data, err := fs.ReadFile(dir, name)
		files[name] = templateFile{bytes.TrimRight(data, "\x00"), info.Size(), info.Mode()}
		return err
	}))
	templates.files[key] = files
	return files
}

// announceAddresses replaces the template's addresses in the node record, which the master would do a second later.
func (n *Node) announceAddresses(t testing.TB) {
	t.Helper()
	op := crm.Op{Kind: crm.OpPatch, Entity: crm.EntityNode, Cells: []crm.Input{
		{Field: crm.NodeSyncAddr, Value: crm.TextValue(n.Settings.Advertised().Sync)},
		{Field: crm.NodeURL, Value: crm.TextValue(n.Settings.NodeURL())},
		{Field: crm.NodeRaftAddr, Value: crm.TextValue(n.Settings.Advertised().Raft)},
	}}
	_, err := n.Backend().Read(t.Context(), app.Local, func(rd *store.Reader) error {
		for rec, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityNode)) {
			if err != nil {
				return err
			}
			op.Record, op.BaseVersion = rec.ID, rd.Version(rec)
		}
		return nil
	})
	Must(t, err)
	_, err = n.Backend().Commit(t.Context(), crm.Request{Actor: app.ClusterActor, Intent: "node.announce", Ops: []crm.Op{op}})
	Must(t, err)
}
