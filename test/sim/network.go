package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/syncproto"
)

// Properties of a healthy link.
const (
	linkDelay  = 40 * time.Millisecond // one way
	linkJitter = 5 * time.Millisecond
	// unansweredDialTimeout is how long an unanswered dial takes to fail.
	unansweredDialTimeout = 10 * time.Second
	// initialRTO is the initial retransmission timeout. It doubles with each further loss (RFC 6298).
	initialRTO = 300 * time.Millisecond
)

// A network carries frames between nodes. Each ordered pair of nodes has a link that can delay, lose or
// block frames. Streams over the links are reliable and ordered like TCP. A lost frame arrives late and
// delays the frames behind it. Frames blocked by a cut arrive when the link heals, if the stream is still
// open.
type network struct {
	scheduler       *scheduler
	rngs            *rngSet
	trace           *Trace
	links           map[[2]string]*link
	openStreams     []*stream
	listeners       map[string]listener // by node: nil or absent if nothing listens
	streamCount     int                 // streams created so far
	framesSent      int                 // frames sent so far
	retransmissions int                 // transmissions that were lost and repeated
}

// A listener accepts an incoming stream.
type listener func(from string, endpoint *endpoint)

func newNetwork(s *scheduler, rngs *rngSet, t *Trace) *network {
	return &network{scheduler: s, rngs: rngs, trace: t, links: map[[2]string]*link{}, listeners: map[string]listener{}}
}

// A link is one direction between two nodes.
type link struct {
	rand   *rand.Rand
	delay  time.Duration
	jitter time.Duration
	loss   float64 // probability that a transmission is lost
	cut    bool    // blocks all frames without notifying either node
}

func (n *network) link(from, to string) *link {
	key := [2]string{from, to}
	l := n.links[key]
	if l == nil {
		l = &link{rand: n.rngs.For("line " + from + " " + to), delay: linkDelay, jitter: linkJitter}
		n.links[key] = l
	}
	return l
}

// latency returns a random transit time for a frame sent now, including retransmissions, and the number of
// lost transmissions.
func (l *link) latency() (d time.Duration, losses int) {
	d = l.delay + randomUpTo(l.rand, l.jitter)
	for wait := initialRTO; losses < 6 && l.loss > 0 && l.rand.Float64() < l.loss; losses++ {
		d += wait
		wait *= 2
	}
	return d, losses
}

// Reachable reports whether a frame sent now would arrive.
func (n *network) Reachable(from, to string) bool { return from == to || !n.link(from, to).cut }

// Cut silently blocks one direction. Sent frames are buffered.
func (n *network) Cut(from, to string) { n.link(from, to).cut = true }

// Heal unblocks one direction and delivers its buffered frames. It also resets delay, jitter and loss.
func (n *network) Heal(from, to string) {
	l := n.link(from, to)
	l.cut, l.delay, l.jitter, l.loss = false, linkDelay, linkJitter, 0
	for _, s := range slices.Clone(n.openStreams) {
		for _, e := range s.ends {
			if e.node == from && e.peer().node == to {
				e.resendBlocked()
			}
		}
	}
}

// Reset closes the streams between two nodes. Node a notices immediately. Node b notices after it has
// received the frames in flight.
func (n *network) Reset(a, b string) {
	n.forEachEndpoint(a, b, func(e *endpoint) {
		e.close()
		e.notifyClosed("connection reset")
	})
}

// HalfOpen closes the streams between two nodes at a only. Node b does not notice, and its frames are
// discarded.
func (n *network) HalfOpen(a, b string) {
	n.forEachEndpoint(a, b, func(e *endpoint) {
		e.drop()
		e.notifyClosed("connection reset")
	})
}

// DropNode closes the streams and the listener of a crashed node. If the machine is still up, the peers
// see the connections close. Otherwise they are not notified.
func (n *network) DropNode(node string, machineUp bool) {
	delete(n.listeners, node)
	for _, s := range slices.Clone(n.openStreams) {
		for _, e := range s.ends {
			switch {
			case e.node != node || !e.open:
			case machineUp:
				e.close()
			default:
				e.drop()
			}
		}
	}
}

func (n *network) forEachEndpoint(a, b string, do func(*endpoint)) {
	for _, s := range slices.Clone(n.openStreams) {
		for _, e := range s.ends {
			if e.node == a && e.peer().node == b && e.open {
				do(e)
			}
		}
	}
}

// Listen calls accept with each incoming stream of the node.
func (n *network) Listen(node string, accept listener) { n.listeners[node] = accept }

// Dial opens a stream and calls done once, with an endpoint or an error.
func (n *network) Dial(from, to string, done func(*endpoint, error)) {
	out, back := n.link(from, to), n.link(to, from)
	if out.cut || back.cut {
		n.scheduler.After(unansweredDialTimeout, func() { done(nil, fmt.Errorf("dial %s: timed out", to)) })
		return
	}
	outDelay, _ := out.latency()
	backDelay, _ := back.latency()
	n.scheduler.After(outDelay+backDelay, func() {
		accept := n.listeners[to]
		if accept == nil {
			done(nil, fmt.Errorf("dial %s: connection refused", to))
			return
		}
		n.streamCount++
		s := &stream{network: n, number: n.streamCount}
		for i, node := range []string{from, to} {
			s.ends[i] = &endpoint{stream: s, side: i, node: node, open: true}
		}
		n.openStreams = append(n.openStreams, s)
		accept(from, s.ends[1])
		done(s.ends[0], nil)
	})
}

// A stream is a connection between two nodes.
type stream struct {
	network *network
	number  int
	ends    [2]*endpoint
}

// An endpoint is one node's side of a stream. Its owner sets OnFrame and OnClose.
type endpoint struct {
	stream *stream
	side   int
	node   string
	open   bool

	OnFrame func(syncproto.Frame) // called for each received frame
	OnClose func(error)           // called last, when the stream has ended

	queue       []packet      // frames in flight, in order
	lastArrival time.Duration // arrival time of the latest frame, unless the link is cut
}

// A packet is an encoded frame, or the end of the stream if it has no bytes.
type packet struct {
	at    time.Duration // when it arrives
	bytes []byte
}

func (e *endpoint) peer() *endpoint { return e.stream.ends[1-e.side] }

// Send encodes and sends frames, which the peer decodes. A closed endpoint sends nothing. Send fails if a
// frame cannot be encoded.
func (e *endpoint) Send(frames ...syncproto.Frame) error {
	for _, f := range frames {
		b, err := syncproto.AppendFrame(nil, f)
		if err != nil {
			return fmt.Errorf("send to %s: %w", e.peer().node, err)
		}
		if e.open {
			e.stream.network.framesSent++
			e.enqueue(b)
		}
	}
	return nil
}

// Close ends the stream. The peer notices after it has received all earlier frames.
func (e *endpoint) Close() {
	if e.open {
		e.close()
	}
}

func (e *endpoint) close() {
	e.enqueue(nil)
	e.drop()
}

// drop closes this side of the stream without notifying the peer.
func (e *endpoint) drop() {
	e.open = false
	s := e.stream
	if !e.peer().open {
		s.network.openStreams = slices.DeleteFunc(s.network.openStreams, func(o *stream) bool { return o == s })
	}
}

func (e *endpoint) notifyClosed(reason string) {
	if e.OnClose != nil {
		e.stream.network.scheduler.After(0, func() { e.OnClose(fmt.Errorf("%s: %s", e.peer().node, reason)) })
	}
}

// enqueue schedules a frame for delivery after all earlier ones.
func (e *endpoint) enqueue(frame []byte) {
	e.queue = append(e.queue, packet{e.drawArrivalTime(), frame})
	e.scheduleArrival()
}

// drawArrivalTime picks the arrival time of a frame sent now, which is never before that of an earlier
// frame.
func (e *endpoint) drawArrivalTime() time.Duration {
	n := e.stream.network
	d, losses := n.link(e.node, e.peer().node).latency()
	n.retransmissions += losses
	e.lastArrival = max(e.lastArrival, n.scheduler.now+d)
	return e.lastArrival
}

func (e *endpoint) scheduleArrival() { e.stream.network.scheduler.At(e.lastArrival, e.deliverDue) }

// resendBlocked reschedules the frames that a cut has blocked.
func (e *endpoint) resendBlocked() {
	for i := range e.queue {
		e.queue[i].at = e.drawArrivalTime()
		e.scheduleArrival()
	}
}

// deliverDue delivers the frames that are due. If the link is cut, they stay queued.
func (e *endpoint) deliverDue() {
	n := e.stream.network
	for len(e.queue) > 0 && e.queue[0].at <= n.scheduler.now && !n.link(e.node, e.peer().node).cut {
		p := e.queue[0]
		e.queue = e.queue[1:]
		e.deliver(p.bytes)
	}
}

func (e *endpoint) deliver(frame []byte) {
	n, to := e.stream.network, e.peer()
	if !to.open {
		return
	}
	if frame == nil {
		to.drop()
		to.notifyClosed("the peer has closed the connection")
		return
	}
	f, err := syncproto.DecodeFrame(frame)
	if err != nil {
		panic(fmt.Sprintf("sim: a frame from %s to %s does not decode: %v", e.node, to.node, err))
	}
	n.trace.Addf(n.scheduler.now, to.node, "receives %s from %s on %d: %s", f.Kind(), e.node, e.stream.number, describeFrame(f))
	if to.OnFrame != nil {
		to.OnFrame(f)
	}
}
