package gossip

import (
	"encoding/binary"
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/serf/coordinate"
)

// maxCoordinateError is the relative error that a node may ascribe to its coordinate for estimates to be made of it.
// A new coordinate has 1.5.
const maxCoordinateError = 0.4

// coordinates places this node and those that it pings in Vivaldi's space (Dabek, Cox, Kaashoek and Morris 2004).
type coordinates struct {
	own *coordinate.Client

	mu     sync.Mutex // protects others
	others map[string]*coordinate.Coordinate
}

func newCoordinates() *coordinates {
	own, err := coordinate.NewClient(coordinate.DefaultConfig())
	if err != nil {
		panic("gossip: " + err.Error()) // the defaults are valid
	}
	return &coordinates{own: own, others: map[string]*coordinate.Coordinate{}}
}

// A wireCoordinate rides on an ack, big-endian: 44 bytes.
type wireCoordinate struct {
	Vec                       [8]float32
	Error, Adjustment, Height float32
}

func (c *coordinates) payload() []byte {
	own := c.own.GetCoordinate()
	w := wireCoordinate{Error: float32(own.Error), Adjustment: float32(own.Adjustment), Height: float32(own.Height)}
	for i := range w.Vec {
		w.Vec[i] = float32(own.Vec[i])
	}
	b, _ := binary.Append(nil, binary.BigEndian, w) // its size is fixed
	return b
}

// observe takes a ping of the named node. The ack of an earlier release has no payload.
func (c *coordinates) observe(name string, rtt time.Duration, payload []byte) {
	var w wireCoordinate
	if _, err := binary.Decode(payload, binary.BigEndian, &w); err != nil {
		return
	}
	other := &coordinate.Coordinate{Error: float64(w.Error), Adjustment: float64(w.Adjustment), Height: float64(w.Height)}
	for _, v := range w.Vec {
		other.Vec = append(other.Vec, float64(v))
	}
	if _, err := c.own.Update(name, other, rtt); err != nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.others[name] = other
}

// settled returns a node's coordinate, nil unless it is good enough for estimates.
func (g *Gossip) settled(node uint32) *coordinate.Coordinate {
	g.coordinates.mu.Lock()
	c := g.coordinates.others[nodeName(node)]
	g.coordinates.mu.Unlock()
	if node == g.cfg.Meta.Node {
		c = g.coordinates.own.GetCoordinate()
	}
	if c == nil || c.Error > maxCoordinateError {
		return nil
	}
	return c
}

// Estimate returns the round trip between any two nodes that their Vivaldi coordinates suggest, and false until
// both have settled, which takes some dozens of probe intervals.
func (g *Gossip) Estimate(a, b uint32) (time.Duration, bool) {
	from, to := g.settled(a), g.settled(b)
	if from == nil || to == nil {
		return 0, false
	}
	d := from.DistanceTo(to)
	return d, d >= time.Microsecond && d < time.Minute
}

// Knows reports whether a node has announced a gossip port and has not said good-bye.
func (g *Gossip) Knows(node uint32) bool { return g.members.address(nodeName(node)) != "" }

// Ping sends one packet to a node and returns the time until its answer. It fails after the Preset's time for an
// answer, and has no bearing on whether the node is believed alive.
func (g *Gossip) Ping(node uint32) (time.Duration, error) {
	g.mu.Lock()
	list := g.list
	g.mu.Unlock()
	addr := g.members.address(nodeName(node))
	if list == nil || addr == "" {
		return 0, errors.New("gossip does not know the node")
	}
	began := time.Now() // memberlist starts its clock after sending, on a busy machine even after the answer
	_, err := list.Ping(nodeName(node), opaque(g.transport.learn(addr)))
	return time.Since(began), err
}

// address returns where a node gossips, "" if it is not known or has left.
func (t *table) address(name string) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if m, ok := t.members[name]; ok && m.State != Left {
		return m.gossip
	}
	return ""
}
