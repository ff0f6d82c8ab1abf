package clustertest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/demo"
	"github.com/tradepost-crm/tradepost/store"
)

// Size of a random history.
const (
	historyBranches          = 3
	historyAccounts          = 4 // number of accounts that all branches edit; each has one contact with a counter
	historyDeletableAccounts = 3 // accounts that may be deleted
	historyRounds            = 250
)

// A HistoryResult summarizes a random history.
type HistoryResult struct {
	Acked    int                     // number of acknowledged edits
	Outcomes map[crm.OutcomeKind]int // outcomes of edits made at branches
	Kills    int                     // leaders killed
	Crashes  int                     // branches crashed
	Cuts     int
}

// History runs a random history, with the node directories in dir. It mixes edits at all branches and at
// the leader with partitions, crashes and leader failures, then restores all links and nodes. The error
// reports which of these guarantees was violated:
//
//   - every acknowledged edit has exactly one outcome;
//   - each counter equals the sum of its acknowledged deltas, so nothing is lost or applied twice;
//   - every acknowledged text is current, is in the review queue, or was overwritten by an author who had
//     seen it;
//   - every parked or rejected edit is in the review queue;
//   - all nodes hold the same data.
//
// With an even seed, relays sit between the masters and the branches and are subject to the same faults.
func History(ctx context.Context, dir string, seed uint64) (result HistoryResult, err error) {
	h := &history{
		env: newScriptEnv(dir, seed), rand: rand.New(rand.NewPCG(seed, 1)), ackedSums: map[string]int64{}, unknownSums: map[string]int64{},
		ackedTexts: map[string]bool{}, overwritten: map[string]bool{}, useRelays: seed%2 == 0,
	}
	defer func() { err = errors.Join(err, h.env.close()) }()
	if err := h.setUp(ctx); err != nil {
		return h.result, fmt.Errorf("begin: %w", err)
	}
	for round := range historyRounds {
		if err := h.randomAction(ctx); err != nil {
			return h.result, fmt.Errorf("round %d: %w", round, err)
		}
		if err := h.env.nodeFailure(); err != nil {
			return h.result, fmt.Errorf("round %d: %w", round, err)
		}
	}
	return h.result, h.healAndCheck(ctx)
}

// A history is the state of one random run: the cluster, and the edits that the final checks must account
// for.
type history struct {
	env             *scriptEnv
	rand            *rand.Rand
	result          HistoryResult
	ackedSums       map[string]int64 // sum of acknowledged deltas, by record
	unknownSums     map[string]int64 // sum of deltas with an unknown result, by record
	ackedTexts      map[string]bool  // account descriptions set by acknowledged edits
	overwritten     map[string]bool  // descriptions that an author saw and overwrote
	createdAccounts []string         // aliases of the accounts whose creation was acknowledged
	editCount       int
	useRelays       bool // branches connect through relays
}

var historyCities = []string{"lisbon", "osaka", "quito"}

// historyRelays are the relay sites, close to the branches. The second is downstream of the first.
var historyRelays = []string{"nairobi", "cairo"}

// nearbyLinks returns round-trip times that put the relays and the branches close to each other.
func nearbyLinks() linkRTTs {
	out := linkRTTs{}
	all := slices.Concat(historyRelays, historyCities)
	for i, a := range all {
		for _, b := range all[:i] {
			out[a+":"+b], out[b+":"+a] = 10*time.Millisecond, 10*time.Millisecond
		}
	}
	return out
}

// addRelays adds relays that hold all territories of the branches, and waits until the branches have
// switched to them, which takes minutes.
func (h *history) addRelays(ctx context.Context) error {
	for _, name := range historyRelays {
		if err := join(true)(h.env, ctx, slices.Concat([]string{name}, historyCities[:historyBranches], []string{demo.KeyAccountsTerritory})); err != nil {
			return err
		}
	}
	if err := wait(h.env, ctx, []string{"15m"}); err != nil {
		return err
	}
	for _, name := range historyCities[:historyBranches] {
		if err := printUpstream(h.env, ctx, []string{name}); err != nil {
			return err
		}
	}
	upstreams := h.env.output.String()
	h.env.output.Reset()
	if strings.Contains(upstreams, "a master") || strings.Contains(upstreams, "none") {
		return fmt.Errorf("not every branch found a relay: %q", upstreams)
	}
	return nil
}

func (h *history) setUp(ctx context.Context) error {
	var spare []string
	if h.useRelays {
		h.env.linkRTTs, spare = nearbyLinks(), historyRelays
	}
	options := demo.Options{Cities: historyCities[:historyBranches], Loss: 0.005, Seed: h.rand.Uint64()}
	if err := h.env.start(ctx, options, 80*time.Millisecond, spare...); err != nil {
		return err
	}
	if h.useRelays {
		if err := h.addRelays(ctx); err != nil {
			return err
		}
	}
	for i := range historyAccounts {
		account, contact := fmt.Sprintf("account/%d", i), fmt.Sprintf("contact/%d", i)
		_, err := h.env.save(ctx, "hq", nil,
			[]string{"create", account, "name=" + account, "territory=" + demo.KeyAccountsTerritory},
			[]string{"create", contact, "last_name=" + contact, "account=" + account, "points=0"})
		if err != nil {
			return err
		}
	}
	for i := range historyDeletableAccounts {
		op := []string{"create", deletableAccount(i), "name=" + deletableAccount(i), "territory=" + demo.KeyAccountsTerritory}
		if _, err := h.env.save(ctx, "hq", nil, op); err != nil {
			return err
		}
	}
	return h.env.cluster.Converge(ctx)
}

// randomAction performs one random action. Faults are rarer than edits.
func (h *history) randomAction(ctx context.Context) error {
	switch n := h.rand.IntN(100); {
	case n < 75:
		return h.edit(ctx)
	case n < 85:
		return wait(h.env, ctx, []string{fmt.Sprintf("%dms", 100+h.rand.IntN(8000))})
	case n < 90:
		return h.cut()
	case n < 94:
		return h.env.cluster.Heal("")
	case n < 96:
		return h.killLeader(ctx)
	case n < 98:
		h.result.Crashes++
		return h.randomBranch().Crash()
	}
	return restart(h.env, ctx, nil)
}

func (h *history) randomBranch() *demo.Member {
	branches := h.env.cluster.Branches()
	return branches[h.rand.IntN(len(branches))]
}

func (h *history) cut() error {
	h.result.Cuts++
	b, n := h.randomBranch(), h.env.cluster.Network()
	switch masters := h.env.cluster.Masters(); h.rand.IntN(4) {
	case 0:
		return h.env.cluster.ApplyFaultBetween(b.Name, masters[h.rand.IntN(len(masters))].Name, n.CutOneWay)
	case 1:
		return h.env.cluster.ApplyFaultBetween(masters[h.rand.IntN(len(masters))].Name, b.Name, n.CutOneWay)
	}
	return h.env.cluster.Cut(b.Name)
}

// killLeader kills the leader if all masters are up. Otherwise it restarts a master, to preserve the
// majority.
func (h *history) killLeader(ctx context.Context) error {
	for _, m := range h.env.cluster.Masters() {
		if !m.Up() {
			return m.Start()
		}
	}
	h.result.Kills++
	_, err := h.env.cluster.KillLeader(ctx)
	return err
}

// edit makes a random edit at a running branch or at the leader.
func (h *history) edit(ctx context.Context) error {
	node := "hq"
	if b := h.randomBranch(); h.rand.IntN(8) > 0 && b.Up() {
		node = b.Name
	}
	h.editCount++
	i := h.rand.IntN(historyAccounts)
	account, contact := fmt.Sprintf("account/%d", i), fmt.Sprintf("contact/%d", i)
	switch h.rand.IntN(11) {
	case 0, 1, 2, 3:
		return h.addPoints(ctx, node, contact, int64(1+h.rand.IntN(9)))
	case 4, 5, 6:
		return h.setDescription(ctx, node, account, fmt.Sprintf("text %d", h.editCount))
	case 7, 8:
		return h.editDeletable(ctx, node)
	case 9:
		_, err := h.save(ctx, node, nil, "edit", account, fmt.Sprintf("tags+=tag%d", h.rand.IntN(5)))
		return err
	case 10:
		name := fmt.Sprintf("account/new%d", h.editCount)
		ok, err := h.save(ctx, node, nil, "create", name, "name="+name, "territory="+demo.KeyAccountsTerritory)
		if ok {
			h.createdAccounts = append(h.createdAccounts, name)
		}
		return err
	}
	return nil
}

// save makes one edit and reports whether it was acknowledged. A refused edit is not an error.
func (h *history) save(ctx context.Context, node string, inspect func(*store.Reader) error, words ...string) (bool, error) {
	saveCtx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	_, err := h.env.save(saveCtx, node, inspect, words)
	if err != nil {
		if ctx.Err() != nil || crm.CodeOf(err) == crm.CodeInternal && saveCtx.Err() == nil {
			return false, err
		}
		return false, nil
	}
	h.result.Acked++
	return true, nil
}

func (h *history) addPoints(ctx context.Context, node, contact string, n int64) error {
	ok, err := h.save(ctx, node, nil, "edit", contact, fmt.Sprintf("points+=%d", n))
	if ok {
		h.ackedSums[contact] += n
	} else {
		h.unknownSums[contact] += n
	}
	return err
}

// setDescription sets an account's description and records the value that the author overwrote.
func (h *history) setDescription(ctx context.Context, node, account, text string) error {
	var previous string
	ok, err := h.save(ctx, node, func(r *store.Reader) error {
		e, err := h.env.entity(r, account)
		if err != nil {
			return err
		}
		rec, err := r.Record(e.ID, h.env.id(account))
		if rec != nil {
			previous = rec.Value(e.Field("description").ID).Str()
		}
		return err
	}, "edit", account, "description="+text)
	if ok {
		h.ackedTexts[text], h.overwritten[previous] = true, true
	}
	return err
}

// editDeletable deletes, restores or edits one of a few shared accounts, so that deletions conflict with
// edits.
func (h *history) editDeletable(ctx context.Context, node string) error {
	name := deletableAccount(h.rand.IntN(historyDeletableAccounts))
	words := [][]string{{"edit", name, fmt.Sprintf("description=victim %d", h.editCount)}, {"delete", name}, {"restore", name}}
	_, err := h.save(ctx, node, nil, words[h.rand.IntN(len(words))]...)
	return err
}

func deletableAccount(i int) string { return fmt.Sprintf("account/victim%d", i) }

// healAndCheck clears all faults and checks the guarantees.
func (h *history) healAndCheck(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	if err := errors.Join(h.env.cluster.Heal(""), restart(h.env, ctx, nil)); err != nil {
		return err
	}
	if err := h.env.cluster.Converge(ctx); err != nil {
		return err
	}
	outcomes, err := h.outcomes(ctx)
	if err != nil {
		return err
	}
	return h.env.read(ctx, "hq", func(r *store.Reader) error {
		inReview, losingTexts, err := readReviews(r)
		if err != nil {
			return err
		}
		return errors.Join(h.checkCounters(r), h.checkTexts(r, losingTexts), h.checkCreated(r), checkReviewed(outcomes, inReview))
	})
}

// outcomes returns the outcome of each edit acknowledged at a branch.
func (h *history) outcomes(ctx context.Context) ([]crm.Outcome, error) {
	h.result.Outcomes = map[crm.OutcomeKind]int{}
	var out []crm.Outcome
	for _, b := range h.env.cluster.Branches() {
		api, err := b.API()
		if err != nil {
			return nil, err
		}
		var last crm.Seq // gaps in the sequence are the node's internal edits
		for i, seq := range h.env.edits[b.Name] {
			if seq <= last {
				return nil, fmt.Errorf("edit %d at %s has number %d, after %d", i+1, b.Name, seq, last)
			}
			last = seq
			o, err := api.Await(ctx, seq)
			if err != nil {
				return nil, fmt.Errorf("edit %d at %s has no outcome: %w", seq, b.Name, err)
			}
			if o.Kind < crm.Accepted || o.Kind > crm.Rejected || o.Seq != seq {
				return nil, fmt.Errorf("edit %d at %s has the outcome %+v", seq, b.Name, o)
			}
			h.result.Outcomes[o.Kind]++
			out = append(out, o)
		}
	}
	return out, nil
}

// A reviewKey identifies an edit in the review queue.
type reviewKey struct {
	kind string
	node crm.NodeID
	seq  crm.Seq
}

// readReviews returns the edits in the review queue and the texts that lost a conflict.
func readReviews(r *store.Reader) (inReview map[reviewKey]bool, losingTexts map[string]bool, err error) {
	inReview, losingTexts = map[reviewKey]bool{}, map[string]bool{}
	for rec, err := range r.Scan(r.Schema().EntityByID(crm.EntityReview)) {
		if err != nil {
			return nil, nil, err
		}
		inReview[reviewKey{rec.Value(crm.ReviewKind).Str(), crm.NodeID(rec.Value(crm.ReviewNode).Int()), crm.Seq(rec.Value(crm.ReviewSeq).Int())}] = true
		var s crm.Side
		var text string
		if json.Unmarshal([]byte(rec.Value(crm.ReviewLost).Str()), &s) == nil && json.Unmarshal(s.Value, &text) == nil {
			losingTexts[text] = true
		}
	}
	return inReview, losingTexts, nil
}

func checkReviewed(outcomes []crm.Outcome, inReview map[reviewKey]bool) error {
	for _, o := range outcomes {
		n := reviewKey{o.Kind.String(), o.Node, o.Seq}
		if (o.Kind == crm.Parked || o.Kind == crm.Rejected) && !inReview[n] {
			return fmt.Errorf("edit %d of node %d was %s (%s) and is not in the review queue", o.Seq, o.Node, o.Kind, o.Message)
		}
	}
	return nil
}

func (h *history) checkCounters(r *store.Reader) error {
	for _, name := range slices.Sorted(maps.Keys(h.ackedSums)) {
		got, err := h.value(r, name, "points")
		if err != nil {
			return err
		}
		if n, sum := got.Int(), h.ackedSums[name]; n < sum || n > sum+h.unknownSums[name] {
			return fmt.Errorf("counter of %s is %d, want %d acknowledged plus at most %d with an unknown result", name, n, sum, h.unknownSums[name])
		}
	}
	return nil
}

func (h *history) checkTexts(r *store.Reader, losingTexts map[string]bool) error {
	isCurrent := map[string]bool{}
	for i := range historyAccounts {
		v, err := h.value(r, fmt.Sprintf("account/%d", i), "description")
		if err != nil {
			return err
		}
		isCurrent[v.Str()] = true
	}
	for _, text := range slices.Sorted(maps.Keys(h.ackedTexts)) {
		if !isCurrent[text] && !losingTexts[text] && !h.overwritten[text] {
			return fmt.Errorf("%q was acknowledged but silently overwritten", text)
		}
	}
	return nil
}

func (h *history) checkCreated(r *store.Reader) error {
	for _, name := range h.createdAccounts {
		v, err := h.value(r, name, "name")
		if err != nil {
			return err
		}
		if v.Str() != name {
			return fmt.Errorf("%s was acknowledged but has the name %q", name, v.Str())
		}
	}
	return nil
}

// value returns a field of a record, or a null value if the record does not exist.
func (h *history) value(r *store.Reader, name, field string) (crm.Value, error) {
	e, err := h.env.entity(r, name)
	if err != nil {
		return crm.Value{}, err
	}
	rec, err := r.Record(e.ID, h.env.id(name))
	if rec == nil || err != nil {
		return crm.Value{}, err
	}
	return rec.Value(e.Field(field).ID), nil
}
