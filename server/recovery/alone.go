package recovery

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// CodeMastersLive says that masters answer which a restore or promotion would leave
// behind.
const CodeMastersLive crm.Code = "masters_live"

// AnswerTimeout bounds the question to all masters together.
const AnswerTimeout = 3 * time.Second

// Alone returns nil if no master answers at any address that the master in s.Dir
// knows: from its settings, from joining, and from its data and the backup at from,
// where these can be read; from may be "". Else there would be two clusters if this
// one began anew. The error, of code masters_live, names who answered.
func Alone(ctx context.Context, s config.Settings, from string, env config.Env) error {
	env = env.WithDefaults()
	id, err := datadir.ReadIdentity(s.Dir)
	if err != nil || id.Role != auth.RoleMaster { // which has nothing to restore, as Restore says
		return err
	}
	ca, cert, err := datadir.LoadCredentials(s, id, env)
	if err != nil {
		return err
	}
	at := slices.Concat(s.Masters, id.Masters)
	for _, path := range []string{s.Path("master.db"), s.Path(datadir.MadeDir, "master.db"), from} {
		at = append(at, mastersIn(path)...)
	}
	slices.Sort(at)
	at = slices.Compact(at)
	living := make([]string, len(at))
	call := auth.ClientTLS(cert, ca.Cert, env.Now, auth.ExpectMaster, auth.ALPNSync)
	ctx, cancel := context.WithTimeout(ctx, AnswerTimeout)
	defer cancel()
	var asking sync.WaitGroup
	for i, addr := range at {
		asking.Go(func() {
			if who, err := whoAnswers(ctx, addr, call, env); err == nil {
				living[i] = fmt.Sprintf("node %d of site %s at %s", who.Node, who.Site, addr)
			}
		})
	}
	asking.Wait()
	living = slices.DeleteFunc(living, func(s string) bool { return s == "" })
	if len(living) == 0 {
		return nil
	}
	return &crm.Error{Code: CodeMastersLive, Op: "ask the masters", Item: s.Dir,
		Message: "masters answer: " + strings.Join(living, ", ") + "; this one would begin a second cluster beside them. If a majority can run, let it; else stop them for good first"}
}

// mastersIn returns the sync addresses of the masters that a database lists, none if
// it cannot be read: whoever restores it says why.
func mastersIn(path string) (out []string) {
	if datadir.Missing(path) {
		return nil
	}
	db, err := store.Open(path, store.Options{ReadOnly: true})
	if err != nil {
		return nil
	}
	defer db.Close() // read-only: there is nothing to lose
	err = db.View(func(tx *store.Tx) error {
		r, err := new(syncserver.Rosters).At(tx)
		if err == nil {
			out = r.Masters(0)
		}
		return err
	})
	if err != nil {
		return nil
	}
	return out
}

// whoAnswers calls an address and returns which node of the cluster takes the call.
func whoAnswers(ctx context.Context, addr string, call *tls.Config, env config.Env) (auth.Identity, error) {
	raw, err := env.Dial(ctx, addr)
	if err != nil {
		return auth.Identity{}, err
	}
	c := tls.Client(raw, call)
	if err := c.HandshakeContext(ctx); err != nil {
		return auth.Identity{}, errors.Join(err, raw.Close())
	}
	who, err := auth.PeerIdentity(c.ConnectionState())
	return who, errors.Join(err, c.Close())
}
