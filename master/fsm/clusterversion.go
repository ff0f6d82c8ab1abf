package fsm

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// activate raises the cluster version. A master that does not support the new version halts, because it
// would diverge from the others.
func (f *FSM) activate(e ActivateEntry) error {
	if err := f.checkSupported(e.Version); err != nil {
		return err
	}
	return f.raiseMetaNumber(syncserver.MetaClusterVersion, e.Version)
}

// checkSupported returns an error with code protocol_version if this master does not support the cluster
// version.
func (f *FSM) checkSupported(clusterVersion uint64) error {
	if clusterVersion <= uint64(f.cfg.MaxVersion) {
		return nil
	}
	message := fmt.Sprintf("the cluster version is %d, but this master supports only up to %d; "+
		"a cluster cannot be downgraded, so upgrade this binary",
		clusterVersion, f.cfg.MaxVersion)
	return &crm.Error{Code: syncproto.CodeVersion, Op: "decide", Item: f.data.Path(), Message: message}
}
