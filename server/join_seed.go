package server

import (
	"context"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/master/raftnode"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

// Seed downloads the committed records for a master that has joined but not yet run. For any other node it
// does nothing. Call it before Open; it resumes an interrupted download.
//
// A failed download is not an error, because Raft then replicates the records. Seed fails only if the
// master must not run or ctx ends.
func Seed(ctx context.Context, s config.Settings, env config.Env) error {
	env = env.WithDefaults()
	id, release, err := datadir.Acquire(s, env)
	if err != nil {
		return err
	}
	defer release()
	if id.Role != auth.RoleMaster || len(id.RaftPeers) == 0 {
		return nil
	}
	ca, cert, err := datadir.LoadCredentials(s, id, env)
	if err != nil {
		return nil // Open rebuilds or reports the file
	}
	err = master.Seed(ctx, master.Config{Dir: s.Dir, Node: cert, CA: ca, Dial: env.Dial, Now: env.Now, Logger: env.Logger}, id.RaftPeers)
	if err == nil || ctx.Err() != nil || crm.CodeOf(err) == raftnode.CodeQuarantined {
		return err
	}
	env.Logger.Warn("seeding failed; Raft will replicate the records instead", "error", err)
	return nil
}
