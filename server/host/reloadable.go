package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/reload"
)

// Reloadable is a host as a [reload.Service].
type Reloadable struct{ *Host }

// Close is [Host.Close].
func (r Reloadable) Close() error {
	r.Host.Close()
	return nil
}

// Status implements [reload.Service].
func (r Reloadable) Status(context.Context) (api.Status, error) { return statusOf(r.Host), nil }

// Check also validates the settings file of each organization, and returns these files and those that they name.
func (r Reloadable) Check(shared config.Settings) (files []string, err error) {
	err = validateSettings(shared)
	for _, o := range r.list() {
		s := shared
		s.WAN = config.Default().WAN // the file must not add to the host's map
		if datadir.Missing(o.settingsFile()) {
			continue
		}
		if orgErr := cmp.Or(o.overrideSettings(&s), s.Validate(), s.CheckStart()); orgErr != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", o.settingsFile(), orgErr))
		}
		files = append(files, o.settingsFile())
		for _, path := range s.ReferencedFiles() {
			files = append(files, *path)
		}
	}
	slices.Sort(files)
	return slices.Compact(files), err
}

// Retry implements [reload.Service].
func (r Reloadable) Retry() { r.https.Retry() }

// Drain does nothing, because each organization waits for its requests when it closes.
func (Reloadable) Drain() {}

// Reopen implements [reload.Service].
func (Reloadable) Reopen(s config.Settings, env config.Env) (reload.Service, error) {
	h, err := Open(s, env)
	return Reloadable{h}, err
}
