// Package transfer moves a master's data directory from a host to this machine, and back. At every step, at most one of
// the two copies can run. An interrupted move continues when it is repeated.
//
// See docs/internals/design/0052-hosted-mode.md.
package transfer

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/store"
)

const markerFile = datadir.MoveFile

// A marker records in a data directory which move it belongs to.
type marker struct {
	Direction string `json:"direction"` // out or in
	Host      string `json:"host"`
	Org       string `json:"org"`
	ID        string `json:"id"`
	Done      bool   `json:"done,omitempty"`
}

// resume returns the move that dir belongs to, or a new one. found reports which.
func resume(dir string, want marker) (m marker, found bool, err error) {
	b, err := os.ReadFile(filepath.Join(dir, markerFile))
	if errors.Is(err, fs.ErrNotExist) || datadir.HasNode(dir) {
		want.ID = rand.Text()
		return want, false, nil
	}
	if err == nil {
		err = json.Unmarshal(b, &m)
	}
	switch want.ID = m.ID; {
	case err == nil && m.Done:
		err = datadir.Errorf("move", dir, "this is an outdated copy of %s, which has moved to %s; delete the directory", m.Org, m.Host)
	case err == nil && m != want:
		err = datadir.Errorf("move", dir, "another move is unfinished; repeat the move %s of %s at %s", m.Direction, m.Org, m.Host)
	}
	return m, true, err
}

func (m marker) save(dir string) error {
	b, _ := json.Marshal(m) // it has only strings and a bool
	return atomicfile.Write(filepath.Join(dir, markerFile), b, 0o600)
}

func rename(dir, from, to string) error {
	return errors.Join(os.Rename(filepath.Join(dir, from), filepath.Join(dir, to)), atomicfile.SyncDir(dir))
}

// Enable allows the node in dir to start.
func Enable(dir string) error {
	if err := rename(dir, datadir.DisabledIdentityFile, "node.json"); err != nil {
		return err
	}
	return datadir.RemoveIfExists(filepath.Join(dir, markerFile))
}

// Out moves an organization from a host into s.Dir, which must be empty or missing. The node gets the addresses in s,
// and the host forwards replicas to its sync address and browsers to s.URL.
func Out(ctx context.Context, host *client.Client, name string, s config.Settings) (api.Org, error) {
	org, err := host.Orgs().Get(ctx, name)
	if err != nil {
		return org, err
	}
	if err := datadir.MakeDir(s.Dir); err != nil {
		return org, datadir.Errorf("move", s.Dir, "cannot create the directory: %v", err)
	}
	release, err := datadir.Lock("move", s.Dir)
	if err != nil {
		return org, err
	}
	defer release()
	m, resumed, err := resume(s.Dir, marker{Direction: "out", Host: host.BaseURL, Org: name})
	if err != nil {
		return org, err
	}
	if org.State != api.OrgMoved || org.Move.ID != m.ID {
		if org, err = download(ctx, host, m, resumed, s); err != nil {
			return org, err
		}
	}
	if err := datadir.ChownToDirOwner(s, "."); err != nil {
		return org, err
	}
	return org, Enable(s.Dir)
}

func download(ctx context.Context, host *client.Client, m marker, resumed bool, s config.Settings) (org api.Org, err error) {
	entries, err := os.ReadDir(s.Dir)
	if err != nil {
		return org, err
	}
	entries = slices.DeleteFunc(entries, func(e fs.DirEntry) bool { // hidden files are locks and temporary files
		return e.Name() == markerFile || e.Name() == "lost+found" || strings.HasPrefix(e.Name(), ".")
	})
	if len(entries) > 0 && !resumed {
		return org, datadir.Errorf("move", s.Dir, "the directory is not empty; choose another with --dir")
	}
	// A new ID keeps a delayed commit of the last attempt from succeeding. The files of that attempt stay until the host has
	// confirmed this, by beginning the new move.
	m.ID = rand.Text()
	move := api.OrgMove{ID: m.ID, Sync: s.Advertised().Sync, URL: strings.TrimRight(s.URL, "/")}
	archive, err := host.Orgs().BeginMove(ctx, m.Org, move)
	if err != nil {
		return org, err
	}
	defer archive.Close()
	err = m.save(s.Dir)
	for _, e := range entries {
		err = errors.Join(err, os.RemoveAll(s.Path(e.Name())))
	}
	if err == nil {
		err = Unpack(archive, s.Dir)
	}
	if err == nil {
		err = datadir.SaveSettings(s)
	}
	if err != nil {
		return org, err
	}
	return host.Orgs().CommitMove(ctx, m.Org, move)
}

// In moves the stopped master in dir to a host. The directory is kept, but cannot start again unless the host refuses it.
func In(ctx context.Context, host *client.Client, name, dir string) (api.Org, error) {
	release, err := datadir.Lock("move", dir)
	if err != nil {
		return api.Org{}, err
	}
	defer release()
	m, resumed, err := resume(dir, marker{Direction: "in", Host: host.BaseURL, Org: name})
	if err != nil {
		return api.Org{}, err
	}
	org, arrived, err := lookUp(ctx, host, m)
	if err == nil && !resumed {
		err = disable(dir, m)
	}
	if err == nil && !arrived {
		org, err = upload(ctx, host, m, dir)
	}
	if err != nil {
		return org, err
	}
	m.Done = true
	return org, m.save(dir)
}

// lookUp reports whether the host has received the move.
func lookUp(ctx context.Context, host *client.Client, m marker) (org api.Org, arrived bool, err error) {
	if org, err = host.Orgs().Get(ctx, m.Org); crm.CodeOf(err) == api.CodeOrgNotFound {
		err = nil
	}
	return org, org.Move.ID == m.ID, err
}

// disable keeps the stopped master in dir from starting. The caller must hold the directory's lock.
func disable(dir string, m marker) error {
	id, err := datadir.ReadIdentity(dir)
	if err != nil {
		return err
	}
	if id.Role != auth.RoleMaster || datadir.Missing(filepath.Join(dir, "master.db")) {
		return datadir.Errorf("move", dir, "the directory has no master's database; move a master that has run or was restored")
	}
	db, err := store.Open(filepath.Join(dir, "master.db"), store.Options{ReadOnly: true})
	if crm.CodeOf(err) == crm.CodeLocked {
		return &crm.Error{Code: crm.CodeLocked, Op: "move", Item: dir, Message: "the master is running; stop it first"}
	}
	if err != nil {
		return err
	}
	if err := errors.Join(db.Close(), m.save(dir)); err != nil {
		return err
	}
	return rename(dir, "node.json", datadir.DisabledIdentityFile)
}

func upload(ctx context.Context, host *client.Client, m marker, dir string) (api.Org, error) {
	r, w := io.Pipe()
	var packing sync.WaitGroup
	packing.Go(func() { w.CloseWithError(Pack(ctx, w, nil, dir)) })
	org, err := host.Orgs().MoveIn(ctx, m.Org, m.ID, r)
	r.Close()
	packing.Wait()
	if code := crm.CodeOf(err); code != crm.CodeInvalid && code != crm.CodeExists {
		return org, err
	}
	// The name may be in use because an earlier attempt has just succeeded.
	org, arrived, lookUpErr := lookUp(ctx, host, m)
	if arrived || lookUpErr != nil {
		return org, lookUpErr
	}
	return org, errors.Join(err, Enable(dir))
}
