package sim

import (
	"strconv"
	"time"

	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// activateInterval is the interval between the leader's attempts to activate a cluster version.
const activateInterval = 5 * time.Second

// activate makes the masters activate a cluster version, as they do in a new cluster.
func (sim *simulation) activate(words []string) error {
	n, err := parseVersion(words[0])
	if err != nil {
		return err
	}
	sim.clusterVersion = max(sim.clusterVersion, uint64(n))
	sim.reconcileVersion()
	return nil
}

func parseVersion(word string) (uint16, error) {
	n, err := strconv.ParseUint(word, 10, 16)
	if err == nil && (uint16(n) < syncproto.MinVersion || uint16(n) > syncproto.MaxVersion) {
		err = strconv.ErrRange
	}
	return uint16(n), err
}

// reconcileVersion makes the leader propose the desired cluster version repeatedly until the log contains
// it. A restore of the masters can remove that log entry again.
func (sim *simulation) reconcileVersion() {
	if sim.activating || sim.model.clusterVersion >= sim.clusterVersion || sim.failure != nil {
		return
	}
	if m := sim.raftLog.leader; m != nil && m.up {
		sim.raftLog.Propose(m, fsm.ActivateEntry{Version: sim.clusterVersion}, func(fsm.ApplyResult, uint64, error) {})
	}
	sim.activating = true
	sim.scheduler.After(activateInterval, func() { sim.activating = false; sim.reconcileVersion() })
}
