package server

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// What a node said goes around among the others and gets older all the time.
func TestFleet_Learn(t *testing.T) {
	noon := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	at := func(s int) time.Time { return noon.Add(time.Duration(s) * time.Second) }
	age := func(f *fleet, n crm.NodeID, now time.Time) int64 {
		for _, p := range f.known(now, false) {
			if p.Node == n {
				return p.Age / 1000
			}
		}
		return -1
	}
	var hq, porto fleet
	hq.learn([]pulse{{Node: 4, At: 100}}, 4, 1, true, at(0))
	for s := 10; s <= 40; s += 10 { // each tells the other what it has from it
		porto.learn(hq.known(at(s), false), 1, 5, false, at(s+1))
		hq.learn(porto.known(at(s+2), false), 5, 1, true, at(s+3))
	}
	if got := age(&hq, 4, at(60)); got != 60 {
		t.Errorf("head office heard of node 4 %d s ago, want 60", got)
	}
	if got := age(&porto, 4, at(60)); got != 59 {
		t.Errorf("the branch heard of node 4 %d s ago, want 59", got)
	}
	hq.learn([]pulse{{Node: 4, At: 50}}, 5, 1, true, at(61)) // an old word that comes late
	if got := age(&hq, 4, at(61)); got != 61 {
		t.Errorf("after an old word: %d s", got)
	}
	hq.learn([]pulse{{Node: 4, At: 50}, {Node: 1, At: 999}}, 4, 1, true, at(62)) // its clock was put right
	if got := age(&hq, 4, at(62)); got != 0 || age(&hq, 1, at(62)) != -1 {
		t.Errorf("after a word of its own: %d s; of this node it says %d", got, age(&hq, 1, at(62)))
	}
	if list := porto.known(at(62), true); len(list) != 0 {
		t.Errorf("the branch speaks for nodes that it does not serve: %v", list)
	}
	hq.learn(nil, 5, 1, true, at(62).Add(keptTold+time.Second))
	if age(&hq, 4, at(62)) != -1 {
		t.Error("a node that is gone for long is still known")
	}
}

// Who has a certificate of the cluster may still make up nodes, times and texts: none of them stays,
// and none costs much.
func TestFleet_Liar(t *testing.T) { inVirtualTime(t, testFleetLiar) }

func testFleetLiar(t *testing.T) {
	said := func(text string) *bytes.Buffer {
		var b bytes.Buffer
		z := gzip.NewWriter(&b)
		_, err := io.WriteString(z, text)
		if err := errors.Join(err, z.Close()); err != nil {
			t.Fatal(err)
		}
		return &b
	}
	known := map[crm.NodeID]bool{4: true, 5: true}
	many := "[" + strings.Repeat("{},", 1<<20) + `{"node":77},{"node":5,"vitals":{"version":"` + strings.Repeat("x", maxPulse) + `"}},{"node":4,"at":9223372036854775807,"age":9223372036854775807}]`
	list, err := readPulses(said(many), known)
	if err != nil || len(list) != 1 || list[0].Node != 4 {
		t.Fatalf("%d pulses are kept, %v", len(list), err)
	}
	for _, text := range []string{"", "{}", "[", "[7]", `[{"node":4}`} {
		if list, err := readPulses(said(text), known); err == nil && len(list) > 0 {
			t.Errorf("%q says %v", text, list)
		}
	}
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	var f fleet
	f.learn([]pulse{{Node: 4, At: math.MaxInt64}}, 5, 1, true, now)
	f.learn([]pulse{{Node: 4, At: now.Add(time.Second).UnixMilli(), Vitals: api.Vitals{Version: "true"}}}, 6, 1, true, now.Add(2*time.Second))
	if got := f.known(now, false); got[0].Vitals.Version != "true" {
		t.Error("a lie about tomorrow keeps the truth of today out")
	}
	f.learn([]pulse{{Node: 5, Age: math.MaxInt64}}, 5, 1, true, now)
	if got := f.known(now, false); len(got) != 1 {
		t.Errorf("what was said before there were nodes stays: %+v", got)
	}
}

// Head office and a branch each show how the other is.
func TestFleet_BothTell(t *testing.T) { inVirtualTime(t, testFleetBothTell) }

func testFleetBothTell(t *testing.T) {
	hq, lisbon := newPair(t)
	for _, at := range []*running{hq, lisbon} {
		eventually(t, func() error {
			nodes, err := at.api.Nodes(t.Context())
			if err != nil {
				return err
			}
			unknown := func(n api.NodeText) bool {
				return n.Vitals == nil || n.ToldSeconds == nil || n.Silent || n.Vitals.Records == 0 || n.Vitals.DiskUsed == 0 || n.Vitals.CertificateEnds.IsZero() || n.Vitals.Clock.IsZero() || n.Role == "replica" && !n.Vitals.Connected
			}
			if len(nodes) != 2 || slices.ContainsFunc(nodes, unknown) {
				b, _ := json.Marshal(nodes)
				return errors.New("not every node is known: " + string(b))
			}
			return nil
		})
	}
}
