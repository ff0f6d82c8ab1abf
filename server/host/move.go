package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/host/transfer"
	"github.com/tradepost-crm/tradepost/server/recovery"
)

// export returns the data directory with a snapshot in place of the database, the files and the Raft log. The copy
// can only be restored, which starts a new timeline, so replicas never mistake it for the original.
func export(o *org, r *http.Request) (any, error) {
	snapshotDir, err := os.MkdirTemp(o.host.settings.Path("tmp"), "export-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(snapshotDir)
	err = withNode(o, runStore, func(n server.Hosted) error {
		return n.SaveSnapshot(r.Context(), filepath.Join(snapshotDir, recovery.SnapshotFile))
	})
	if err != nil {
		return nil, err
	}
	inSnapshot := func(name string) bool {
		return name == "raft" || name == datadir.BlobsDir || strings.HasPrefix(name, "master.db")
	}
	return pack(r.Context(), o, inSnapshot, snapshotDir)
}

// pack closes o and archives its data directory and extraDirs to a file, so that a slow client does not keep o closed.
func pack(ctx context.Context, o *org, skip func(name string) bool, extraDirs ...string) (archive, error) {
	if err := o.close(); err != nil {
		return "", err
	}
	f, err := os.CreateTemp(o.host.settings.Path("tmp"), "*.tar.gz")
	if err != nil {
		return "", err
	}
	if err := errors.Join(transfer.Pack(ctx, f, skip, append([]string{o.nodeDir()}, extraDirs...)...), f.Close()); err != nil {
		return "", errors.Join(err, os.Remove(f.Name()))
	}
	return archive(f.Name()), nil
}

func validateMove(m api.OrgMove) error {
	if host, _, err := net.SplitHostPort(m.Sync); err != nil || host == "" || net.ParseIP(host).IsUnspecified() {
		return app.Invalid("sync", "replicas cannot connect to %q; give the new master's host name or IP address, and its sync port", m.Sync)
	}
	if u, err := url.Parse(m.URL); m.URL != "" && (err != nil || u.Host == "" || m.URL != "https://"+u.Host && m.URL != "http://"+u.Host) {
		return app.Invalid("url", "%q is not a base URL such as https://crm.example.com", m.URL)
	}
	if m.ID == "" {
		return app.Invalid("id", "a move needs an ID")
	}
	return nil
}

// requireOnlyMaster refuses to move one of several masters, because the others would keep dialing its old address.
func requireOnlyMaster(n server.Hosted) error {
	if n.Masters() == 1 {
		return nil
	}
	const message = "the organization has other masters; " +
		"remove them with `tradepost node remove`, and add new ones after the move"
	return &crm.Error{Code: api.CodeOrgState, Message: message}
}

func beginMove(o *org, r *http.Request) (any, error) {
	m, err := decode[api.OrgMove](r)
	if err = cmp.Or(err, validateMove(m)); err != nil {
		return nil, err
	}
	if s := o.host.settings; m.Sync == s.Advertised().Sync {
		return nil, app.Invalid("sync", "%s is the host's own address; set the new master's with --sync or --advertise-sync", m.Sync)
	}
	if err := withNode(o, runStore, requireOnlyMaster); err != nil {
		return nil, err
	}
	if err := o.save(func(r *record) { r.State, r.Reason, r.Move = api.OrgMoving, "", m }); err != nil {
		return nil, err
	}
	return pack(r.Context(), o, nil)
}

func commitMove(o *org, r *http.Request) (any, error) {
	m, err := decode[api.OrgMove](r)
	if err != nil {
		return nil, err
	}
	if o.status().State == api.OrgActive {
		return nil, &crm.Error{Code: api.CodeOrgState, Item: o.name, Message: "the move was canceled; repeat `tradepost org move out`"}
	}
	if m.ID != o.status().Move.ID {
		return nil, &crm.Error{Code: api.CodeOrgState, Item: o.name, Message: "another move has replaced this one; delete this copy"}
	}
	return nil, o.save(func(r *record) { r.State = api.OrgMoved })
}

// moveIn creates an organization from an archive, or replaces the outdated copy of one that has moved out.
func (a admin) moveIn(r *http.Request) (any, error) {
	name := r.PathValue("name")
	if err := api.ValidateOrgName(name); err != nil {
		return nil, err
	}
	switch o, _ := a.host.find(name); {
	case o == nil:
		return receive(a.host, r, defaultRecord(a.host, name), nil)
	case o.status().State != api.OrgMoved:
		return nil, nameTaken(name)
	}
	return a.inState(func(o *org, r *http.Request) (any, error) { return receive(a.host, r, o.status().record, o) }, api.OrgMoved)(r)
}

func receive(h *Host, r *http.Request, rec record, replaced *org) (api.Org, error) {
	rec.State, rec.Move, rec.WakeAt = api.OrgActive, api.OrgMove{ID: r.PathValue("id")}, h.env.Now()
	return install(h, r.PathValue("name"), rec, replaced, func(o *org) error {
		if err := transfer.Unpack(r.Body, o.nodeDir()); err != nil {
			return err
		}
		if err := checkReceived(o, replaced); err != nil {
			return app.Invalid(o.name, "the host cannot run this node: %v", err)
		}
		if replaced == nil || datadir.Missing(filepath.Join(replaced.dir, "settings.yaml")) {
			return nil
		}
		return os.Link(filepath.Join(replaced.dir, "settings.yaml"), filepath.Join(o.dir, "settings.yaml"))
	})
}

func checkReceived(o, replaced *org) error {
	if err := transfer.Enable(o.nodeDir()); err != nil {
		return err
	}
	name, err := o.serverName()
	if err != nil {
		return err
	}
	switch known := o.host.routed(name); {
	case known != nil && known != replaced:
		return alreadyHosted(known)
	case known != replaced:
		return nameTaken(o.name)
	case datadir.PathExists(filepath.Join(o.nodeDir(), datadir.CommittedDir)): // it contains paths, which the host must not follow
		return errors.New("it has an unfinished restore; start it once, and move it again")
	}
	if err := withNode(o, runStore, requireOnlyMaster); err != nil {
		return err
	}
	if s := o.status(); s.farAboveQuota() {
		return fmt.Errorf("it uses %d MiB, and the storage quota is %d MiB", s.Usage.StorageBytes>>20, s.Quota.StorageMB)
	}
	return nil
}
