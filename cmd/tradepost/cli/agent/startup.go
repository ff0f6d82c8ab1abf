package agent

import (
	"context"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/reload"
)

// A startup opens a node or host with its configured settings or, if they fail, with the last good ones.
type startup struct {
	reload.Config
	loadLastGood func() (config.Settings, error)
}

// load sets Settings and Rejected. It fails if no settings are usable.
func (st *startup) load() error {
	if st.Settings, st.Rejected = st.Load(); st.Rejected != nil {
		last, err := st.loadLastGood()
		if err != nil || last.CheckStart() != nil {
			return st.Rejected
		}
		st.Settings = last
	}
	st.Level.Set(st.Settings.Level())
	return nil
}

type openFunc func(config.Settings, config.Env) (reload.Service, error)

func (st *startup) open(ctx context.Context, c *cli.Env, open openFunc) (*reload.Supervisor, error) {
	marker := st.Settings.Path(datadir.FailedStartFile)
	reported := c.Remove(marker) == nil
	openCurrent := func(env config.Env) (reload.Service, error) { return open(st.Settings, env) }
	if st.Rejected == nil {
		sv, err := reload.Open(st.Config, openCurrent)
		if err == nil || ctx.Err() != nil {
			return sv, err
		}
		last, lastErr := st.loadLastGood()
		if lastErr != nil || len(last.Changes(st.Settings)) == 0 || last.Files != st.Settings.Files { // see reload.RestartKeys
			return nil, err
		}
		st.Settings, st.Rejected = last, err
		st.Level.Set(last.Level())
	}
	// `systemctl restart` shows no log, so only a failure tells the admin. systemd then starts the node again.
	if socket, _ := c.LookupEnv("NOTIFY_SOCKET"); socket != "" && !reported && c.WriteFile(marker, nil, 0o600) == nil {
		return nil, &crm.Error{Code: reload.CodeInvalid, Err: st.Rejected,
			Message: "the configuration was not applied, and the next start uses the last good one"}
	}
	return reload.Open(st.Config, openCurrent)
}
