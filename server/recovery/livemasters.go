package recovery

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/peer"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// CodeMastersLive means that other masters are still running, so a restore or promotion would split the
// cluster.
const CodeMastersLive crm.Code = "masters_live"

// ProbeTimeout bounds the wait for a master to accept a connection. Its handshake may take longer.
const ProbeTimeout = 3 * time.Second

// CheckNoLiveMasters returns nil if no master responds at any address known to the master in s.Dir. The
// addresses come from its settings, its identity file and, if they are readable, its database and the
// backup at backupPath, which may be "".
//
// Restoring while another master runs would create two clusters. The error has code masters_live and lists
// the masters that responded.
func CheckNoLiveMasters(ctx context.Context, s config.Settings, backupPath string, env config.Env) error {
	env = env.WithDefaults()
	id, err := datadir.ReadIdentity(s.Dir)
	if err != nil || id.Role != auth.RoleMaster { // Restore reports the error for a replica
		return err
	}
	ca, cert, err := datadir.LoadCredentials(s, id, env)
	if err != nil {
		return err
	}
	env.Dial = id.Dialer(s, env.Dial).Dial
	addrs := id.Upstreams(s)
	for _, path := range []string{s.Path("master.db"), s.Path(datadir.CommittedDir, "master.db"), backupPath} {
		addrs = append(addrs, masterAddrsInDatabase(path)...)
	}
	slices.Sort(addrs)
	addrs = slices.Compact(addrs)
	live := make([]string, len(addrs))
	tlsConfig := auth.ClientTLS(cert, ca.Cert, env.Now, auth.ExpectMaster, auth.ALPNSync)
	var wg sync.WaitGroup
	for i, addr := range addrs {
		wg.Go(func() {
			if id, err := probeIdentity(ctx, addr, tlsConfig, env); err == nil {
				live[i] = fmt.Sprintf("node %d of site %s at %s", id.Node, id.Site, addr)
			}
		})
	}
	wg.Wait()
	live = slices.DeleteFunc(live, func(s string) bool { return s == "" })
	if len(live) == 0 {
		return nil
	}
	return &crm.Error{Code: CodeMastersLive, Op: "check for running masters", Item: s.Dir,
		Message: "masters are still running: " + strings.Join(live, ", ") +
			"; continuing would create a second cluster. " +
			"If a majority of the masters can run, keep that cluster; otherwise stop them permanently first"}
}

// masterAddrsInDatabase returns the sync addresses of the masters listed in the database at path. It
// returns nil if the database is unreadable; the restore itself reports that error.
func masterAddrsInDatabase(path string) (out []string) {
	if datadir.Missing(path) {
		return nil
	}
	db, err := store.Open(path, store.Options{ReadOnly: true})
	if err != nil {
		return nil
	}
	defer db.Close() // read-only, so a close error loses nothing
	err = db.View(func(tx *store.Tx) error {
		r, err := new(syncserver.MembershipCache).At(tx)
		if err == nil {
			out = r.MasterAddresses(0)
		}
		return err
	})
	if err != nil {
		return nil
	}
	return out
}

// probeIdentity connects to addr and returns the identity of the node that responds.
func probeIdentity(ctx context.Context, addr string, tlsConfig *tls.Config, env config.Env) (auth.Identity, error) {
	dial := func(ctx context.Context, addr string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, ProbeTimeout)
		defer cancel()
		return env.Dial(ctx, addr)
	}
	c, err := peer.Dial(ctx, dial, addr, tlsConfig)
	if err != nil {
		return auth.Identity{}, err
	}
	defer c.Close()
	return auth.PeerIdentity(c.ConnectionState())
}
