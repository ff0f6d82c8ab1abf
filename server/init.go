package server

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/atlas"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

// InitOptions describe a new cluster and its first master.
type InitOptions struct {
	Settings config.Settings
	Site     string // name of the head office site, as used in certificates and commands
	Country  string // ISO 3166 code of that site; by default, the country of Settings.City
	Cluster  string // cluster ID; random if empty

	RecoveryKey string // the public key from keyring.NewRecoveryKey; if empty, an admin must create one
}

// Init creates the data directory of a new cluster's first master, with a CA, the node's certificate, a
// gossip key and the first API token. The cluster is bootstrapped when the node first runs.
func Init(_ context.Context, o InitOptions, env config.Env) (datadir.Identity, error) {
	env = env.WithDefaults()
	const op = "init"
	if err := o.Settings.Validate(); err != nil {
		return datadir.Identity{}, err
	}
	if err := auth.ValidateSite(o.Site); err != nil {
		return datadir.Identity{}, &crm.Error{Code: crm.CodeInvalid, Op: op, Item: "site", Message: err.Error()}
	}
	for _, p := range peerPorts(o.Settings, auth.RoleMaster) {
		if err := p.checkAddresses(env); err != nil && !env.Hosted { // a host may have no other nodes
			return datadir.Identity{}, err
		}
	}
	if o.Cluster == "" {
		o.Cluster = newClusterID(env)
	}
	dir := o.Settings.Dir
	if err := datadir.Prepare(op, dir); err != nil {
		return datadir.Identity{}, err
	}
	if o.Country == "" && o.Settings.City != "" {
		if city, _, err := atlas.Find(o.Settings.City, ""); err == nil { // otherwise the admin chooses the country during setup
			o.Country = city.Country
		}
	}
	id := datadir.Identity{
		Cluster:   o.Cluster,
		Role:      auth.RoleMaster,
		Site:      o.Site,
		Node:      1,
		Bootstrap: true,
		City:      o.Settings.City,
		Country:   o.Country,

		RecoveryKey: o.RecoveryKey,
	}
	if err := beginInit(dir); err != nil {
		return datadir.Identity{}, fmt.Errorf("%s: %w", op, err)
	}
	if err := writeInitialFiles(dir, id, env); err != nil {
		return datadir.Identity{}, fmt.Errorf("%s: %w", op, err)
	}
	if err := datadir.Complete(o.Settings, id, env); err != nil {
		return datadir.Identity{}, err
	}
	return id, errors.Join(datadir.RemoveIfExists(filepath.Join(dir, initMarker)), atomicfile.SyncDir(dir))
}

// initMarker tells the files of an interrupted Init from those of a node that has lost its node.json.
const initMarker = "init.incomplete"

// beginInit discards the files of an interrupted Init, or marks a directory that has no identity files.
func beginInit(dir string) (err error) {
	exists := func(name string) bool { return !datadir.Missing(filepath.Join(dir, name)) }
	if !slices.ContainsFunc(datadir.IdentityFiles, exists) {
		return atomicfile.Write(filepath.Join(dir, initMarker), nil, 0o600)
	}
	if exists(initMarker) && !exists("master.db") && !exists("journal.db") {
		for _, name := range datadir.IdentityFiles {
			err = errors.Join(err, datadir.RemoveIfExists(filepath.Join(dir, name)))
		}
	}
	return err
}

func newClusterID(env config.Env) string {
	var b [6]byte
	if _, err := io.ReadFull(env.Rand, b[:]); err != nil {
		panic("server: generate cluster ID: " + err.Error())
	}
	return "tp-" + hex.EncodeToString(b[:])
}

// writeInitialFiles generates the cluster's CA and gossip key, and this node's certificate and admin
// token.
func writeInitialFiles(dir string, id datadir.Identity, env config.Env) error {
	ca, err := auth.NewCA(id.Cluster, env.Now(), env.Rand)
	if err != nil {
		return err
	}
	if err := ca.WriteFiles(dir); err != nil {
		return err
	}
	key, err := auth.NewKey()
	if err != nil {
		return err
	}
	csr, err := auth.NewCSR(key)
	if err != nil {
		return err
	}
	cert, err := ca.Sign(csr, auth.Identity{Cluster: id.Cluster, Role: id.Role, Site: id.Site, Node: uint32(id.Node)}, env.Now(), auth.NodeCertTTL)
	if err != nil {
		return err
	}
	nodeCert, err := auth.NewNodeCert(cert, key)
	if err != nil {
		return err
	}
	if err := auth.WriteNodeCert(dir, nodeCert); err != nil {
		return err
	}
	if err := atomicfile.Write(dir+"/gossip.key", newGossipKey(), 0o600); err != nil {
		return err
	}
	_, err = datadir.NewAdminToken(dir, env)
	return err
}
