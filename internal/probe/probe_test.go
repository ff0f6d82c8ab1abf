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

	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
	"github.com/tradepost-crm/tradepost/internal/meter"
	"github.com/tradepost-crm/tradepost/internal/simnet"
)

// The nodes of a fleet: two masters, a relay below the first, a branch below the relay, and one below the first master.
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

// inFleet plays with probers on a simulated WAN, whose clocks are a month apart each.
func inFleet(t *testing.T, play func(*testing.T, fleet)) {
	synctest.Test(t, func(t *testing.T) {
		var serving sync.WaitGroup
		defer serving.Wait()
		network := simnet.New(simnet.Config{Matrix: wan.World()})
		defer network.Close()
		f := fleet{}
		for node, peer := range testDirectory.Nodes {
			host := network.Host(peer.Location, fmt.Sprint(node))
			p, err := Open(Config{Settings: Settings{Networks: map[string][]string{"Porto": {"10.0.0.0/8"}, "Faro": {"10.2.0.0/16"}}}, Node: node, Dial: host.Dial,
				Directory: func(context.Context) (Directory, error) { return testDirectory, nil },
				Uplinks:   func(context.Context) []string { return []string{testUplinks[node]} },
				File:      filepath.Join(t.TempDir(), "wan"), Replace: func(path string, b []byte) error { return os.WriteFile(path, b, 0o600) },
				Now:      func() time.Time { return time.Now().Add(time.Duration(node) * 30 * day) },
				Registry: prometheus.NewRegistry(), RTT: meter.Histograms("wan_rtt_seconds", "", "peer_site", "proto"), Logger: slog.New(slog.DiscardHandler)})
			must(t, err)
			lis, err := host.Listen("1")
			must(t, err)
			f[node] = p
			serving.Go(func() { serve(t.Context(), p, lis, &serving) })
		}
		play(t, f)
	})
}

func serve(ctx context.Context, p *Prober, lis net.Listener, serving *sync.WaitGroup) {
	for c, err := lis.Accept(); err == nil; c, err = lis.Accept() {
		serving.Go(func() {
			defer c.Close()
			_ = p.Answer(ctx, c, uint32(c.RemoteAddr().String()[0]-'0'))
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

func TestReports_ClimbToAllMastersWhateverTheClocks(t *testing.T) {
	inFleet(t, func(t *testing.T, f fleet) {
		f.probe(t, sydney, tokyo, lagos, paris, paris)
		if whole, err := f[sydney].Fetch(t.Context()); !whole || err != nil {
			t.Fatalf("fetch through the relay: %v, %v", whole, err)
		}
		for _, p := range []*Prober{f[london], f[sydney]} {
			cells := p.Table().Cells
			for _, c := range cells {
				if want := wan.World().RTT(c.From, c.To).Seconds() * 1000; math.Abs(c.Millis-want) > 0.01 || p.cfg.Now().Sub(c.At).Abs() > time.Minute {
					t.Errorf("node %d has %+v, want %v ms of just now", p.cfg.Node, c, want)
				}
			}
			if d, ok := p.Matrix().Between("Sydney", "Lagos"); ok || len(cells) != 18 {
				t.Errorf("node %d has %d cells, and %v between two branches", p.cfg.Node, len(cells), d)
			}
		}
		if got := f[london].History("hq", "sydney", time.Time{}); len(got) != 1 {
			t.Errorf("one probe, passed on twice: %+v", got)
		}
		<-time.After(kept + time.Hour)
		if cells := f[london].Table().Cells; len(cells) > 0 {
			t.Errorf("after a week: %v", cells)
		}
	})
}

func TestReports_ABranchSpeaksOnlyOfItself(t *testing.T) {
	inFleet(t, func(t *testing.T, f fleet) {
		liar := f[lagos]
		link := func(from string, to uint32, by wan.Source, ms float64) wan.Link {
			return wan.Link{From: from, ToNode: to, Source: by, Probes: 1, Measured: liar.cfg.Now(), Stats: wan.Stats{Samples: 1, Min: ms, P50: ms, P95: ms}}
		}
		liar.known.Directory.Nodes = map[uint32]Peer{lagos: {Master: true}}
		liar.known.Import = imported{Serial: 1, CSV: "from,to,rtt_ms\nOslo,Paris,1\n"}
		liar.known.Reports[sydney] = report{Node: sydney, At: liar.cfg.Now(), Below: true, Links: []wan.Link{link("", paris, wan.TCP, 1)}}
		liar.known.Links = []wan.Link{link("Tokyo", paris, wan.TCP, 1), link("Tokyo", paris, wan.HTTP, 1), link("Tokyo", paris, wan.Browser, 1),
			link("", london, wan.TCP, -1), link("", tokyo, wan.TCP, 0), link("", 99, wan.TCP, 1), link("", paris, wan.TCP, 77)}
		must(t, liar.exchange(t.Context(), "1:1", false))
		if cells := f[paris].Table().Cells; len(cells) != 2 || cells[0].Millis != 77 {
			t.Errorf("the master believes %+v", cells)
		}
	})
}

func TestReports_ARelaySpeaksOfThoseItMayServeAndCannotBlowUpTheMatrix(t *testing.T) {
	inFleet(t, func(t *testing.T, f fleet) {
		liar := f[tokyo]
		madeUp := func(node uint32) (out []wan.Link) {
			for i := range maxLocations {
				out = append(out, wan.Link{From: fmt.Sprint(node, "x", i), ToNode: node, Source: wan.Browser, Measured: liar.cfg.Now(), Stats: wan.Summarize([]time.Duration{time.Second})})
			}
			return out
		}
		liar.known.Links = madeUp(tokyo)
		for _, node := range []uint32{london, sydney, lagos} {
			liar.known.Reports[node] = report{Node: node, At: liar.cfg.Now(), Below: true, Links: madeUp(node)}
		}
		must(t, liar.exchange(t.Context(), "1:1", false))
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
		r := report{Node: lagos, Links: []wan.Link{{ToNode: paris, Source: wan.TCP, Probes: i + 1, Error: strings.Repeat("x", maxReport)}}}
		s.learn(r.checked(testDirectory, time.Time.UTC))
	}
	if grown := heap() - before; grown > 16*maxReport || len(s.History) != 64 {
		t.Errorf("%d bytes for the history %.20v", grown, s.History)
	}
}

func TestImport_ReachesOtherMastersAndOutlivesThem(t *testing.T) {
	inFleet(t, func(t *testing.T, f fleet) {
		const csv = "from,to,rtt_ms\nOslo,Paris,31\n"
		must(t, f[london].Import(t.Context(), csv))
		if f[lagos].Import(t.Context(), csv) == nil || f[paris].Import(t.Context(), "from,to,rtt_ms\nOslo,Paris,-1\n") == nil {
			t.Error("a branch has imported, or a master a negative round trip")
		}
		reopened := func() time.Duration {
			cfg := f[paris].cfg
			cfg.Registry = prometheus.NewRegistry()
			p, err := Open(cfg)
			must(t, err)
			d, _ := p.Matrix().Between("hq", "Oslo")
			return d
		}
		if d := reopened(); d != 31*time.Millisecond {
			t.Errorf("after a restart: %v", d)
		}
		must(t, os.Truncate(f[paris].cfg.File, 40))
		if d := reopened(); d != wan.Unknown {
			t.Errorf("of half a file: %v", d)
		}
		must(t, f[paris].Import(t.Context(), ""))
		if cells := f[london].Table().Cells; len(cells) > 0 {
			t.Errorf("cleared by the master whose clock is behind: %v", cells)
		}
	})
}

func TestDemand_ClientsWhoMoveCountOnce(t *testing.T) {
	inFleet(t, func(t *testing.T, f fleet) {
		for _, node := range []uint32{paris, lagos} {
			for range 1000 {
				f[node].Count(Access{Site: "lagos", Program: true, Edit: true})
				f[node].Count(Access{Address: "10.2.3.4"})
				f[paris].Count(Access{Site: "\x1b[2J", Address: "192.0.2.1"})
				<-time.After(time.Second)
			}
		}
		must(t, f[lagos].Beacon(t.Context(), "nowhere", "10.9.0.1", []float64{30, 10, 20}))
		must(t, f[lagos].Beacon(t.Context(), "kano", "10.9.0.1", []float64{40}))
		f.probe(t, lagos)
		var got []string
		for _, d := range f[paris].Demand() {
			got = append(got, fmt.Sprintf("%s %.1f %.1f %.1f", d.Location, d.Requests[application], d.Requests[platform], d.Edits))
		}
		if want := []string{"Faro 1.0 0.0 0.0", "Lagos 0.0 1.0 1.0", "Paris 1.0 0.0 0.0"}; !slices.Equal(got, want) {
			t.Errorf("demand %q, want %q", got, want)
		}
		if d, _ := f[paris].Matrix().Between("Porto", "Lagos"); d != 20*time.Millisecond {
			t.Errorf("by the browser: %v", d)
		}
		if d, _ := f[paris].Matrix().Between("Kano", "Lagos"); d != 40*time.Millisecond {
			t.Errorf("by the browser of a guest: %v", d)
		}
		if busy, idle := f[lagos].RequestRate(), f[london].RequestRate(); math.Abs(busy-2) > 0.5 || idle != 0 {
			t.Errorf("%v and %v requests a second, want 2 and 0", busy, idle)
		}
		for i := range 2 * maxLocations {
			f[london].Count(Access{Site: fmt.Sprint(i)})
		}
		if n := len(f[london].Demand()); n > maxLocations {
			t.Errorf("%d locations are told apart", n)
		}
	})
}

func TestPings_LostOnesAreNoRoundTrips(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n atomic.Int32
		rtts, _ := pings(t.Context(), func() (time.Duration, error) {
			if n.Add(1)%4 == 0 {
				return 0, errors.New("lost")
			}
			return time.Second, nil
		})
		if l := new(state).note(line{}, wan.Echoes, rtts, time.Now()); l.Loss != 0.25 || l.Min != 1000 {
			t.Errorf("%+v", l)
		}
	})
}

func TestRound_TakesTurnsWithinItsBudget(t *testing.T) {
	inFleet(t, func(t *testing.T, f fleet) {
		for range 6 {
			must(t, f[lagos].round(t.Context(), budget{tcp: 1, samples: 2, period: day}))
		}
		var got []string
		for _, l := range f[lagos].own() {
			got = append(got, fmt.Sprint(l.Probes, l.Throughput > 0))
		}
		if want := []string{"2 true", "2 true", "2 false"}; !slices.Equal(got, want) {
			t.Errorf("probes and samples %q, want %q", got, want)
		}
	})
}
