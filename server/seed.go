package server

import (
	"context"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

// Seed fetches the decided records for a master that has joined and not run yet;
// for any other node it does nothing. It comes before Open, and goes on where it
// was interrupted. If nobody gives them Raft will; only a master that must not
// run gets an error, and one that is told to stop.
func Seed(ctx context.Context, s config.Settings, env config.Env) error {
	env = env.WithDefaults()
	id, release, err := datadir.Enter(s, env)
	if err != nil {
		return err
	}
	defer release()
	if id.Role != auth.RoleMaster || len(id.RaftPeers) == 0 {
		return nil
	}
	ca, cert, err := datadir.LoadCredentials(s, id, env)
	if err != nil {
		return err
	}
	err = master.Seed(ctx, master.Config{Dir: s.Dir, Node: cert, CA: ca, Dial: env.Dial, Now: env.Now, Logger: env.Logger}, id.RaftPeers)
	if err == nil || ctx.Err() != nil || crm.CodeOf(err) == master.CodeDistrusted {
		return err
	}
	env.Logger.Warn("the records will come through Raft", "error", err)
	return nil
}
