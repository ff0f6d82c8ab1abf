package agent

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

// firstStartFlags let "tradepost serve" start without a node, because a container runs a single command. None creates
// a cluster: a container that lost its volume would then start a second one.
type firstStartFlags struct {
	joinFile string
	await    bool
}

func (ff *firstStartFlags) register(cmd *cobra.Command) {
	f := cmd.Flags()
	f.BoolVar(&ff.await, "await-node", false, "if --dir has no node, wait until init creates one or --join-file exists")
	f.StringVar(&ff.joinFile, "join-file", "", "if --dir has no node, first join with the join token in this file, like join --file")
}

// awaitNode waits until there is a node or a join token. It returns false if ctx ends first.
func awaitNode(ctx context.Context, c *cli.Env, ff firstStartFlags, s config.Settings) bool {
	for first := true; !datadir.HasNode(s.Dir) && (ff.joinFile == "" || datadir.Missing(ff.joinFile)); first = false {
		if first {
			newLogger(c, s).Warn("the data directory has no node; waiting for a join token, or for `tradepost init` in a new cluster", "dir", s.Dir)
		}
		select {
		case <-ctx.Done():
			return false
		case <-time.After(250 * time.Millisecond):
		}
	}
	return true
}

// joinIfMissing joins a cluster if the data directory has no node and --join-file is set.
func joinIfMissing(ctx context.Context, c *cli.Env, ff firstStartFlags, s config.Settings, env config.Env) error {
	if datadir.HasNode(s.Dir) || ff.joinFile == "" {
		return nil
	}
	joinToken, err := readJoinToken(c, nil, ff.joinFile)
	if err != nil {
		return err
	}
	_, err = server.Join(ctx, s, joinToken, env)
	return err
}
