package probe

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/fleet/wan"
	"github.com/tradepost-crm/tradepost/internal/meter"
	"github.com/tradepost-crm/tradepost/internal/simnet"
)

// The test fleet: two masters (paris, london), a relay (tokyo) and a replica (lagos) connected to paris,
// and a replica (sydney) connected to the relay.
const (
	paris uint32 = iota + 1
	london
	tokyo
	sydney
	lagos
)

var (
	testDirectory = Directory{Sites: map[string]string{"hq": "Paris", "kano": "Kano"}, Nodes: map[uint32]Peer{
		paris: {"Paris", true, "1:1", nil}, london: {"London", true, "2:1", nil}, tokyo: {"Tokyo", false, "3:1", []string{"asia", "oceania"}},
		sydney: {"Sydney", false, "", []string{"oceania"}}, lagos: {"Lagos", false, "", []string{"africa"}}}}
	testUplinks = map[uint32]string{paris: "2:1", london: "1:1", tokyo: "1:1", sydney: "3:1", lagos: "1:1"}
)

type fleet map[uint32]*Prober

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// withFleet runs a test against probers on a simulated WAN. Each prober's clock is 30 days ahead of the
// previous one's.
func withFleet(t *testing.T, fn func(*testing.T, fleet)) { withFleetOn(t, simnet.Config{}, fn) }

func withFleetOn(t *testing.T, cfg simnet.Config, fn func(*testing.T, fleet)) {
	synctest.Test(t, func(t *testing.T) {
		var serving sync.WaitGroup
		defer serving.Wait()
		network := simnet.New(cfg)
		defer network.Close()
		f := fleet{}
		for node, peer := range testDirectory.Nodes {
			host := network.Host(peer.Location, fmt.Sprint(node))
			p, err := Open(Config{
				Settings:        Settings{Networks: map[string][]string{"Porto": {"10.0.0.0/8"}, "Faro": {"10.2.0.0/16"}}},
				Node:            node,
				Dial:            host.Dial,
				LoadDirectory:   func(context.Context) (Directory, error) { return testDirectory, nil },
				Uplinks:         func(context.Context) []string { return []string{testUplinks[node]} },
				StateFile:       filepath.Join(t.TempDir(), "wan"),
				WriteFileAtomic: func(path string, b []byte) error { return os.WriteFile(path, b, 0o600) },
				Now:             func() time.Time { return time.Now().Add(time.Duration(node) * 30 * day) },
				Registry:        prometheus.NewRegistry(),
				RTTHistogram:    meter.Histograms("wan_rtt_seconds", "", "peer_site", "proto"),
				Logger:          slog.New(slog.DiscardHandler),
			})
			must(t, err)
			lis, err := host.Listen("1")
			must(t, err)
			f[node] = p
			serving.Go(func() { serve(t.Context(), p, lis, &serving) })
		}
		fn(t, f)
	})
}

func serve(ctx context.Context, p *Prober, lis net.Listener, serving *sync.WaitGroup) {
	for c, err := lis.Accept(); err == nil; c, err = lis.Accept() {
		serving.Go(func() {
			defer c.Close()
			_ = p.Serve(ctx, c, uint32(c.RemoteAddr().String()[0]-'0'))
		})
	}
}

func (f fleet) probe(t *testing.T, nodes ...uint32) {
	t.Helper()
	for _, node := range nodes {
		_, err := f[node].Probe(t.Context(), false)
		must(t, err)
	}
}

func TestReports_ReachAllMastersDespiteClockSkew(t *testing.T) {
	withFleet(t, func(t *testing.T, f fleet) {
		f.probe(t, sydney, tokyo, lagos, paris, paris)
		if complete, err := f[sydney].Fetch(t.Context()); !complete || err != nil {
			t.Fatalf("fetch through the relay: %v, %v", complete, err)
		}
		for _, p := range []*Prober{f[london], f[sydney]} {
			cells := p.Table().Cells
			for _, c := range cells {
				if want := wan.World().RTT(c.From, c.To).Seconds() * 1000; math.Abs(c.Millis-want) > 0.01 || p.cfg.Now().Sub(c.At).Abs() > time.Minute {
					t.Errorf("node %d has %+v, want %v ms with a current timestamp", p.cfg.Node, c, want)
				}
			}
			if d, ok := p.Matrix().Between("Sydney", "Lagos"); ok || len(cells) != 18 {
				t.Errorf("node %d: got %d cells and RTT %v between two branches, want 18 cells and no RTT", p.cfg.Node, len(cells), d)
			}
		}
		if got := f[london].History("hq", "sydney", time.Time{}); len(got) != 1 {
			t.Errorf("got %+v, want one probe although it was forwarded twice", got)
		}
		<-time.After(retention + time.Hour)
		if cells := f[london].Table().Cells; len(cells) > 0 {
			t.Errorf("after a week: got cells %v, want none", cells)
		}
	})
}

func TestReports_ReplicaMayReportOnlyItsOwnLinks(t *testing.T) {
	withFleet(t, func(t *testing.T, f fleet) {
		attacker := f[lagos]
		link := func(from string, to uint32, source wan.Source, ms float64) wan.Link {
			stats := wan.Stats{Samples: 1, Min: ms, P50: ms, P95: ms}
			return wan.Link{From: from, ToNode: to, Source: source, Probes: 1, Measured: attacker.cfg.Now(), Stats: stats}
		}
		attacker.state.Directory.Nodes = map[uint32]Peer{lagos: {Master: true}}
		attacker.state.Import = rttImport{Serial: 1, CSV: "from,to,rtt_ms\nOslo,Paris,1\n"}
		attacker.state.Reports[sydney] = report{Node: sydney, At: attacker.cfg.Now(), FromDownstream: true, Links: []wan.Link{link("", paris, wan.TCP, 1)}}
		attacker.state.Links = []wan.Link{link("Tokyo", paris, wan.TCP, 1), link("Tokyo", paris, wan.HTTP, 1), link("Tokyo", paris, wan.Browser, 1),
			link("", london, wan.TCP, -1), link("", tokyo, wan.TCP, 0), link("", 99, wan.TCP, 1), link("", paris, wan.TCP, 77)}
		must(t, attacker.exchange(t.Context(), "1:1", false))
		if cells := f[paris].Table().Cells; len(cells) != 2 || cells[0].Millis != 77 {
			t.Errorf("the master accepted %+v, want only the valid link", cells)
		}
	})
}

func TestReports_RelayIsLimitedToDownstreamNodesAndMaxLocations(t *testing.T) {
	withFleet(t, func(t *testing.T, f fleet) {
		attacker := f[tokyo]
		fakeLinks := func(node uint32) (out []wan.Link) {
			for i := range maxLocations {
				out = append(out, wan.Link{
					From:     fmt.Sprint(node, "x", i),
					ToNode:   node,
					Source:   wan.Browser,
					Measured: attacker.cfg.Now(),
					Stats:    wan.Summarize([]time.Duration{time.Second}),
				})
			}
			return out
		}
		attacker.state.Links = fakeLinks(tokyo)
		for _, node := range []uint32{london, sydney, lagos} {
			attacker.state.Reports[node] = report{Node: node, At: attacker.cfg.Now(), FromDownstream: true, Links: fakeLinks(node)}
		}
		must(t, attacker.exchange(t.Context(), "1:1", false))
		var authors []uint32
		for _, r := range f[paris].reports() {
			authors = append(authors, r.Node)
		}
		if want := []uint32{paris, tokyo, sydney}; !slices.Equal(authors, want) {
			t.Errorf("the master has reports of %v, want %v", authors, want)
		}
		if got, want := len(f[paris].Table().Locations), len(testDirectory.Nodes)+maxLocations; got != want {
			t.Errorf("%d locations, want %d", got, want)
		}
	})
}

func TestReports_LongErrorsDoNotStayInMemory(t *testing.T) {
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	s, before := state{Directory: testDirectory, Reports: map[uint32]report{}}, heap()
	for i := range 64 {
		r := report{Node: lagos, Links: []wan.Link{{ToNode: paris, Source: wan.TCP, Probes: i + 1, Error: strings.Repeat("x", maxReportBytes)}}}
		s.mergeReport(r.sanitized(testDirectory, time.Time.UTC))
	}
	if growth := heap() - before; growth > 16*maxReportBytes || len(s.History) != 64 {
		t.Errorf("heap grew by %d bytes with history %.20v, want 64 entries with truncated errors", growth, s.History)
	}
}

func TestImport_ReplicatesAndSurvivesRestart(t *testing.T) {
	withFleet(t, func(t *testing.T, f fleet) {
		const csv = "from,to,rtt_ms\nOslo,Paris,31\n"
		must(t, f[london].Import(t.Context(), csv))
		if f[lagos].Import(t.Context(), csv) == nil || f[paris].Import(t.Context(), "from,to,rtt_ms\nOslo,Paris,-1\n") == nil {
			t.Error("Import succeeded on a replica or with a negative round-trip time")
		}
		rttAfterReopen := func() time.Duration {
			cfg := f[paris].cfg
			cfg.Registry = prometheus.NewRegistry()
			p, err := Open(cfg)
			must(t, err)
			d, _ := p.Matrix().Between("hq", "Oslo")
			return d
		}
		if d := rttAfterReopen(); d != 31*time.Millisecond {
			t.Errorf("RTT after a restart = %v, want 31ms", d)
		}
		must(t, os.Truncate(f[paris].cfg.StateFile, 40))
		if d := rttAfterReopen(); d != wan.Unknown {
			t.Errorf("after a restart with a truncated file: %v", d)
		}
		must(t, f[paris].Import(t.Context(), ""))
		if cells := f[london].Table().Cells; len(cells) > 0 {
			t.Errorf("got %v, want no cells after the master with the slower clock cleared the import", cells)
		}
	})
}

func TestDemand_CountsMovedClientsOnce(t *testing.T) {
	withFleet(t, func(t *testing.T, f fleet) {
		for _, node := range []uint32{paris, lagos} {
			for range 1000 {
				f[node].CountRequest(Request{Site: "lagos", Platform: true, Edit: true})
				f[node].CountRequest(Request{Address: "10.2.3.4"})
				f[paris].CountRequest(Request{Site: "\x1b[2J", Address: "192.0.2.1"})
				<-time.After(time.Second)
			}
		}
		must(t, f[lagos].RecordBrowserRTTs(t.Context(), "nowhere", "10.9.0.1", []float64{30, 10, 20}))
		must(t, f[lagos].RecordBrowserRTTs(t.Context(), "kano", "10.9.0.1", []float64{40}))
		f.probe(t, lagos)
		var got []string
		for _, d := range f[paris].Demand() {
			got = append(got, fmt.Sprintf("%s %.1f %.1f %.1f", d.Location, d.Requests[roleApplication], d.Requests[rolePlatform], d.Edits))
		}
		if want := []string{"Faro 1.0 0.0 0.0", "Lagos 0.0 1.0 1.0", "Paris 1.0 0.0 0.0"}; !slices.Equal(got, want) {
			t.Errorf("demand %q, want %q", got, want)
		}
		if d, _ := f[paris].Matrix().Between("Porto", "Lagos"); d != 20*time.Millisecond {
			t.Errorf("browser RTT located by network: %v", d)
		}
		if d, _ := f[paris].Matrix().Between("Kano", "Lagos"); d != 40*time.Millisecond {
			t.Errorf("browser RTT located by site: %v", d)
		}
		if busy, idle := f[lagos].RequestRate(), f[london].RequestRate(); math.Abs(busy-2) > 0.5 || idle != 0 {
			t.Errorf("%v and %v requests a second, want 2 and 0", busy, idle)
		}
		for i := range 2 * maxLocations {
			f[london].CountRequest(Request{Site: fmt.Sprint(i)})
		}
		if n := len(f[london].Demand()); n > maxLocations {
			t.Errorf("got %d locations, want at most maxLocations", n)
		}
	})
}

func TestPings_ExcludesLostPacketsFromRTT(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n atomic.Int32
		rtts, _ := measurePings(t.Context(), func() (time.Duration, error) {
			if n.Add(1)%4 == 0 {
				return 0, errors.New("lost")
			}
			return time.Second, nil
		})
		if l := new(state).recordProbe(linkKey{}, wan.EchoesPerProbe, rtts, time.Now()); l.Loss != 0.25 || l.Min != 1000 {
			t.Errorf("link = %+v, want loss 0.25 and min 1000 ms", l)
		}
	})
}

func TestRound_RotatesPeersWithinBudget(t *testing.T) {
	withFleet(t, func(t *testing.T, f fleet) {
		for range 6 {
			must(t, f[lagos].runRound(t.Context(), budget{tcpPeers: 1, concurrency: 1}))
		}
		var got []string
		for _, l := range f[lagos].ownLinks() {
			got = append(got, fmt.Sprint(l.Probes, l.Throughput > 0))
		}
		if want := []string{"2 false", "2 false", "2 false"}; !slices.Equal(got, want) {
			t.Errorf("probes and samples %q, want %q", got, want)
		}
	})
}

func TestProbe_KeepsTheQueueOfASlowLinkShort(t *testing.T) {
	for _, bandwidth := range []int64{300, 8000} {
		withFleetOn(t, simnet.Config{Bandwidth: bandwidth}, func(t *testing.T, f fleet) {
			f.probe(t, lagos)
			start := time.Now()
			f[lagos].sampleThroughput(t.Context(), f[lagos].ownLinks()[0], testDirectory.Nodes[f[lagos].ownLinks()[0].ToNode])
			got := f[lagos].ownLinks()[0].Throughput / float64(bandwidth)
			if elapsed := time.Since(start); got < 0.9 || got > 1.1 || elapsed > 3*time.Second {
				t.Errorf("measured %.2f of %d B/s in %s", got, bandwidth, elapsed)
			}
		})
	}
}
