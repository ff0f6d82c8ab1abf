package gossip

import (
	"encoding/binary"
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/serf/coordinate"
)

// maxCoordinateError is the largest self-reported relative error at which a coordinate is used for
// estimates. A new coordinate starts at 1.5.
const maxCoordinateError = 0.4

// coordinates holds the Vivaldi network coordinates of this node and the nodes it pings (Dabek, Cox,
// Kaashoek and Morris 2004).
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

// A wireCoordinate is the payload of an ack: 44 bytes, big-endian.
type wireCoordinate struct {
	Vec                       [8]float32
	Error, Adjustment, Height float32
}

func (c *coordinates) ackPayload() []byte {
	own := c.own.GetCoordinate()
	w := wireCoordinate{Error: float32(own.Error), Adjustment: float32(own.Adjustment), Height: float32(own.Height)}
	for i := range w.Vec {
		w.Vec[i] = float32(own.Vec[i])
	}
	b, _ := binary.Append(nil, binary.BigEndian, w) // cannot fail for a fixed-size type
	return b
}

// observe updates the coordinates from a ping of the named node. It ignores an ack without a valid
// payload.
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

// convergedCoordinate returns a node's coordinate, or nil if it is not accurate enough for estimates.
func (g *Gossip) convergedCoordinate(node uint32) *coordinate.Coordinate {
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

// EstimateRTT returns the round-trip time between any two nodes, estimated from their Vivaldi coordinates.
// It returns false until both have converged, which takes a few dozen probe intervals.
func (g *Gossip) EstimateRTT(a, b uint32) (time.Duration, bool) {
	from, to := g.convergedCoordinate(a), g.convergedCoordinate(b)
	if from == nil || to == nil {
		return 0, false
	}
	d := from.DistanceTo(to)
	return d, d >= time.Microsecond && d < time.Minute
}

// Knows reports whether a node has announced a gossip address and has not left.
func (g *Gossip) Knows(node uint32) bool { return g.members.address(nodeName(node)) != "" }

// Ping sends one packet to a node and returns the round-trip time. It fails after the Preset's probe
// timeout. The result does not affect failure detection.
func (g *Gossip) Ping(node uint32) (time.Duration, error) {
	g.mu.Lock()
	list := g.list
	g.mu.Unlock()
	addr := g.members.address(nodeName(node))
	if list == nil || addr == "" {
		return 0, errors.New("node is not a gossip member")
	}
	start := time.Now() // memberlist starts its timer after sending, which on a busy machine can be after the reply
	_, err := list.Ping(nodeName(node), opaqueAddr(g.transport.registerAddr(addr)))
	return time.Since(start), err
}

// address returns a node's gossip address, or "" if the node is unknown or has left.
func (t *memberTable) address(name string) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if m, ok := t.members[name]; ok && m.State != Left {
		return m.gossipAddr
	}
	return ""
}
