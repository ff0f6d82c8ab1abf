package sim

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/store"
)

// A Template holds the files of a newly bootstrapped cluster. Runs copy them, because bootstrapping takes
// a hundred times as long. It is safe for concurrent use.
type Template struct {
	size     clusterSize
	dir      string
	entries  []logEntry
	timeline uint64
	head     crm.Rev
	records  []*crm.Record // live records and tombstones
	nodes    []store.NodeState
}

// initialAccounts is the number of customers in a new cluster.
const initialAccounts = 12

// NewTemplate bootstraps a cluster with its files under dir. The caller removes dir after the last run.
func NewTemplate(dir string, masters, replicas int) (*Template, error) {
	size := clusterSize{masters, replicas, initialAccounts}
	sim := newSimulation(0, dir, Options{})
	if err := sim.addNodes(size); err != nil {
		return nil, err
	}
	t := &Template{size: size, dir: dir}
	if err := sim.bootstrap(size); err != nil {
		return nil, fmt.Errorf("bootstrap cluster: %w", err)
	}
	if err := t.captureState(sim); err != nil {
		return nil, fmt.Errorf("bootstrap cluster: %w", err)
	}
	for _, n := range sim.nodes() {
		sim.close(n, true)
	}
	return t, sim.failure
}

// bootstrap commits the initial data on the first master and then starts the other nodes.
func (sim *simulation) bootstrap(size clusterSize) error {
	first := sim.masters[0]
	sim.start(first.node)
	sim.raftLog.leader, sim.raftLog.term = first, 1
	allMasters := sim.masters
	sim.masters = allMasters[:1]
	entry := fsm.TimelineEntry{
		Timeline:       1,
		Cluster:        clusterName,
		Node:           first.id,
		ReceivedMillis: first.now().UnixMilli(),
		Site:           headOffice,
		Sync:           first.name,
	}
	sim.raftLog.Propose(first, entry, func(fsm.ApplyResult, uint64, error) {})
	sim.run(sim.scheduler.now + time.Second)
	var commitErr error
	for _, req := range size.requests() {
		first.author.Commit(req, func(_ crm.Seq, o crm.Outcome, err error) {
			if commitErr == nil && (err != nil || o.Kind != crm.Accepted) {
				commitErr = fmt.Errorf("%s is %s: %s %w", req.Intent, o.Kind, o.Message, err)
			}
		})
	}
	for range 100 {
		sim.run(sim.scheduler.now + time.Second)
		if len(first.author.queue) == 0 {
			break
		}
	}
	if commitErr != nil {
		return commitErr
	}
	sim.masters = allMasters
	for _, n := range sim.nodes() {
		sim.start(n)
	}
	if !sim.converge(convergeTimeout) && sim.failure == nil {
		return fmt.Errorf("nodes did not converge: %s", sim.divergence())
	}
	return sim.failure
}

// captureState saves the state that the model needs from the bootstrapped cluster.
func (t *Template) captureState(sim *simulation) error {
	t.entries = slices.Clip(sim.raftLog.entries)
	return sim.masters[0].fsm.DB().View(func(tx *store.Tx) error {
		live, tombstones, err := recordsIn(tx)
		if err != nil {
			return err
		}
		t.records = append(live, tombstones...)
		if t.head, err = tx.Rev(); err != nil {
			return err
		}
		for n, err := range tx.Nodes() {
			if err != nil {
				return err
			}
			t.nodes = append(t.nodes, n)
		}
		t.timeline, err = tx.Timeline()
		return err
	})
}

// newSimulation returns a cluster that runs on copies of the template's files.
func (t *Template) newSimulation(seed uint64, o Options) (*simulation, error) {
	dir, err := os.MkdirTemp(o.Dir, "tradepost-sim-")
	if err != nil {
		return nil, err
	}
	sim := newSimulation(seed, dir, o)
	if err := sim.addNodes(t.size); err != nil {
		return nil, err
	}
	for _, n := range sim.nodes() {
		if err := copyDir(filepath.Join(t.dir, n.name), n.dir); err != nil {
			return nil, err
		}
	}
	sim.template, sim.partLimits = t, sim.rngs.partLimits()
	sim.raftLog.entries, sim.raftLog.term = t.entries, t.entries[len(t.entries)-1].term
	sim.model = t.model()
	sim.history.Timelines = []*Timeline{sim.model.Timeline}
	return sim, nil
}

// model returns a model of the masters' initial state.
func (t *Template) model() *model {
	m := newModel(newTimeline(t.timeline, t.head, slices.Values(t.records)), slices.Values(t.records))
	for _, n := range t.nodes {
		m.nodes[n.Node] = newModelNode(n.Incarnation, n.LastSeq, n.LastHash, n.LastHLC)
		m.nodes[n.Node].frozen = n.FrozenReason != ""
	}
	return m
}

// copyDir copies the files of a directory into another one.
func copyDir(from, to string) error {
	entries, err := os.ReadDir(from)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if err := copyFile(filepath.Join(from, e.Name()), filepath.Join(to, e.Name())); err != nil {
			return err
		}
	}
	return nil
}

func copyFile(from, to string) (err error) {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	if _, err := io.Copy(out, in); err != nil {
		return fmt.Errorf("copy %s: %w", from, err)
	}
	return out.Close()
}
