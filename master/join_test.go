package master

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/master/raftnode"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/test/edittest"
)

func TestJoin_TokenIsSingleUse(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		js := r.token("warsaw", auth.RoleReplica)
		joined, cert, err := r.join(js, auth.RoleReplica, nil)
		if err != nil {
			t.Fatal(err)
		}
		if joined.Site != "warsaw" || len(joined.CAKey) != 0 || len(joined.RaftPeers) != 0 || joined.Timeline == 0 || len(joined.Masters) != 1 {
			t.Errorf("joined %v as a replica: key of %d bytes, peers %v", joined.Site, len(joined.CAKey), joined.RaftPeers)
		}
		if err := cert.Verify(r.ca.Cert, time.Now()); err != nil || cert.Identity.Node != uint32(joined.Node) || cert.Identity.Role != auth.RoleReplica {
			t.Errorf("certificate of %s: %v", cert.Identity, err)
		}
		_, _, err = r.join(js, auth.RoleReplica, nil)
		wantCode(t, err, CodeJoinUsed)
	})
}

func TestJoin_Refusals(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		js := r.token("warsaw", auth.RoleReplica)
		_, _, err := r.join(js, auth.RoleReplica, func(j *syncproto.Join) { j.Secret[0]++ })
		wantCode(t, err, CodeJoinToken)
		_, _, err = r.join(js, auth.RoleReplica, func(j *syncproto.Join) { j.TokenID = "00000000" })
		wantCode(t, err, CodeJoinToken)
		_, _, err = r.join(js, auth.RoleMaster, nil)
		wantCode(t, err, CodeJoinRole)
		_, _, err = r.join(js, auth.RoleReplica, func(j *syncproto.Join) { j.CSR = []byte("nonsense") })
		wantCode(t, err, crm.CodeInvalid)
		if err != nil && strings.Contains(err.Error(), string(js.Token.Secret[:])) {
			t.Error("the error contains the token secret")
		}

		wrong := js
		wrong.CAPin[0]++
		_, _, err = r.join(wrong, auth.RoleReplica, nil)
		if got := auth.CodeOf(err); got != auth.CodePinMismatch {
			t.Errorf("wrong pin: %q (%v)", got, err)
		}

		js, err = r.leader().CreateToken(t.Context(), "admin", "warsaw", auth.RoleReplica, time.Minute)
		wantCode(t, err, "")
		time.Sleep(time.Minute + time.Second) // the token expires
		_, _, err = r.join(js, auth.RoleReplica, nil)
		wantCode(t, err, CodeJoinExpired)
	})
}

func TestJoin_ASiteHasOneReplica(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		first, second := r.token("warsaw", auth.RoleReplica), r.token("warsaw", auth.RoleReplica)
		joined, _, err := r.join(first, auth.RoleReplica, nil)
		if err != nil {
			t.Fatal(err)
		}
		_, _, err = r.join(second, auth.RoleReplica, nil)
		wantCode(t, err, CodeSiteTaken)
		if !strings.Contains(err.Error(), crm.ReplaceNodeAdvice) {
			t.Errorf("%q does not say what to do", err)
		}
		_, err = m.CreateToken(t.Context(), "admin", "warsaw", auth.RoleReplica, time.Hour)
		wantCode(t, err, CodeSiteTaken)

		if err := m.RemoveNode(t.Context(), "admin", joined.Node); err != nil {
			t.Fatal(err)
		}
		replacement, _, err := r.join(second, auth.RoleReplica, nil)
		if err != nil {
			t.Fatal(err)
		}
		if replacement.Node == joined.Node {
			t.Errorf("node ID %d was reused", replacement.Node)
		}
	})
}

// If two replicas of a site join at the same time, both pass the precheck and the state machine admits
// only one.
func TestJoin_TwoAtOnceForOneSite(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		tokens := []auth.JoinString{r.token("warsaw", auth.RoleReplica), r.token("warsaw", auth.RoleReplica)}
		r.awaitHead(m)
		var plans []joinPlan
		for _, js := range tokens {
			key, keyErr := auth.NewKey()
			csr, csrErr := auth.NewCSR(key)
			p, err := m.joins.planJoin(&syncproto.Join{TokenID: js.Token.ID, Secret: js.Token.Secret, CSR: csr, Role: "replica"})
			if err := errors.Join(keyErr, csrErr, err); err != nil {
				t.Fatal(err)
			}
			plans = append(plans, p)
		}
		codes := map[crm.Code]int{}
		for _, p := range append(plans, plans[0]) {
			got, err := m.committer.commit(t.Context(), p.request)
			if err != nil {
				t.Fatal(err)
			}
			codes[crm.CodeOf(p.checkOutcome(*got.Outcome))]++
		}
		if codes[""] != 1 || codes[CodeSiteTaken] != 1 || codes[CodeJoinUsed] != 1 {
			t.Errorf("outcomes = %v, want one success, one site_has_replica and one join_token_used", codes)
		}
	})
}

func TestCreateToken_Refusals(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		_, err := m.CreateToken(t.Context(), "admin", "atlantis", auth.RoleReplica, time.Hour)
		wantCode(t, err, crm.CodeNotFound)
		_, err = m.CreateToken(t.Context(), "admin", "warsaw", "viewer", time.Hour)
		wantCode(t, err, crm.CodeInvalid)
		_, err = m.CreateToken(t.Context(), "admin", "warsaw", auth.RoleReplica, 0)
		wantCode(t, err, crm.CodeInvalid)
		r.read(m, func(tx *store.Tx) error {
			n, err := tx.Count(crm.EntityJoinToken)
			if n != 0 {
				t.Errorf("%d tokens were stored, want 0", n)
			}
			return err
		})
	})
}

func TestJoin_AMasterBecomesAVoterAndLeaves(t *testing.T) {
	withCluster(t, 2, func(t *testing.T, r *testCluster) {
		m := r.leader()
		other := r.follower()
		if got, want := other.raftNode.Head(), m.raftNode.Head(); got != want {
			t.Errorf("the second master is at %d, the first at %d", got, want)
		}
		err := m.RemoveMaster(t.Context(), "admin", 2)
		if err != nil {
			t.Fatal(err)
		}
		peers, err := m.ListPeers(t.Context())
		if err != nil || len(peers) != 1 {
			t.Errorf("peers %v, %v", peers, err)
		}
		wantCode(t, m.RemoveMaster(t.Context(), "admin", 1), crm.CodeForbidden)
	})
}

// A master that has joined but is not running is not a voter, so the only voter cannot be removed. If the
// only voter is marked as removed anyway, it stays the leader until the next master is promoted.
func TestRemoveNode_KeepsTheOnlyVoter(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		m := r.leader()
		_, cert, err := r.join(r.token("hq", auth.RoleMaster), auth.RoleMaster, func(j *syncproto.Join) {
			j.Sync, j.Raft = syncAddress(2), raftAddress(2)
		})
		if err != nil {
			t.Fatal(err)
		}
		wantCode(t, m.RemoveNode(t.Context(), "admin", 1), crm.CodeForbidden)
		info, _ := m.nodeInfo(1)
		op := edittest.PatchOp(crm.EntityNode, info.Record, crm.NodeStatus, crm.ChoiceValue("removed"))
		op.BaseVersion = info.RecordVersion
		r.commit(m, op)
		other := r.start(&testMaster{cert: cert, dir: t.TempDir()}, 2)
		r.waitFor("the removed master to leave", func() bool {
			peers, err := other.ListPeers(t.Context())
			return err == nil && len(peers) == 1 && peers[0].ID == "node-2" && peers[0].Suffrage == "voter" && other.Leading()
		})
		r.commit(other, createAccount(newID(), "acme", "north"))
	})
}

// Seed works in a real join. A voter that lost its files is refused, because it would vote without the
// entries that it had acknowledged.
func TestSeed_AMasterJoins(t *testing.T) {
	withCluster(t, 2, func(t *testing.T, r *testCluster) {
		_, cert, err := r.join(r.token("hq", auth.RoleMaster), auth.RoleMaster, func(j *syncproto.Join) {
			j.Sync, j.Raft = syncAddress(3), raftAddress(3)
		})
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second) // time in which the leader could add the master
		peers, err := r.leader().ListPeers(t.Context())
		if err != nil || len(peers) != 2 {
			t.Errorf("a master that is not running is in the Raft configuration: %v, %v", peers, err)
		}
		m := &testMaster{cert: cert, dir: t.TempDir()}
		cfg := Config{Dir: m.dir, Node: cert, CA: r.ca, Dial: r.net.Host(masterCities[0], "m3").Dial}
		if err := Seed(t.Context(), cfg, []string{raftAddress(1), raftAddress(2)}); err != nil {
			t.Fatal(err)
		}
		before := r.leader().raftNode.Head()
		r.start(m, 3)
		if got := m.raftNode.Head(); got < before-2 {
			t.Errorf("it starts at rev %d, the leader is at %d", got, before)
		}
		r.waitFor("the new master to become a voter", func() bool {
			peers, err := r.leader().ListPeers(t.Context())
			return err == nil && len(peers) == 3 && peers[2].Suffrage == "voter"
		})
		r.commit(m, createAccount(newID(), "Fjord AS", "north"))

		r.kill(m)
		cfg.Dir, cfg.Dial = t.TempDir(), m.host.Revive().Dial
		if err := Seed(t.Context(), cfg, []string{raftAddress(1)}); crm.CodeOf(err) != raftnode.CodeQuarantined {
			t.Errorf("Seed for a voter without files: got %v, want a quarantine error", err)
		}
	})
}

// A removed master's certificate can no longer fetch the database.
func TestSeed_RefusesARemovedMaster(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, r *testCluster) {
		_, cert, err := r.join(r.token("hq", auth.RoleMaster), auth.RoleMaster, func(j *syncproto.Join) {
			j.Sync, j.Raft = syncAddress(2), raftAddress(2)
		})
		if err != nil {
			t.Fatal(err)
		}
		if err := r.leader().RemoveNode(t.Context(), "admin", 2); err != nil {
			t.Fatal(err)
		}
		cfg := Config{Dir: t.TempDir(), Node: cert, CA: r.ca, Dial: r.net.Host(masterCities[0], "m2").Dial}
		wantCode(t, Seed(t.Context(), cfg, []string{raftAddress(1)}), raftnode.CodeQuarantined)
		if files, err := os.ReadDir(cfg.Dir); err != nil || len(files) > 0 {
			t.Errorf("directory contains %v (error %v), want empty", files, err)
		}
	})
}
