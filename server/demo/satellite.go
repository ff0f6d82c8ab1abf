package demo

import (
	"math/rand/v2"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/internal/simnet"
)

// satelliteShape is 64 kbit/s each way, with the round trip of a geostationary satellite.
var satelliteShape = simnet.Shape{Bandwidth: 8000, RTT: 700 * time.Millisecond}

// The bounds of the time between two resets of a satellite link.
const minResetInterval, maxResetInterval = 20 * time.Second, 40 * time.Second

// satellites tracks the cities that are on a satellite link. It is safe for concurrent use.
type satellites struct {
	net  *simnet.Network
	seed uint64

	mu    sync.Mutex        // protects stops
	stops map[string]func() // by city: ends the resets and waits for their goroutine
}

func (s *satellites) has(city string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.stops[city] != nil
}

// set puts a city on a satellite link, or back on its normal links.
func (s *satellites) set(city string, on bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch stop := s.stops[city]; {
	case on == (stop != nil):
		return nil
	case !on:
		stop()
		delete(s.stops, city)
		return s.net.SetShape(city, simnet.Shape{})
	}
	if err := s.net.SetShape(city, satelliteShape); err != nil {
		return err
	}
	var resets sync.WaitGroup
	done := make(chan struct{})
	s.stops[city] = func() { close(done); resets.Wait() }
	resets.Go(func() {
		for rng := rand.New(rand.NewPCG(s.seed, 0)); ; {
			select {
			case <-done:
				return
			case <-time.After(minResetInterval + time.Duration(rng.Int64N(int64(maxResetInterval-minResetInterval)))):
				_ = s.net.ResetSite(city) // SetShape has accepted the city
			}
		}
	})
	return nil
}

// clear puts all cities back on their normal links.
func (s *satellites) clear() error {
	for _, site := range s.net.Matrix().Sites {
		if err := s.set(site.Name, false); err != nil {
			return err
		}
	}
	return nil
}
