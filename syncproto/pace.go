package syncproto

import (
	"context"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/internal/flow"
)

// NewWindow returns the window for the batches or the pushes of a session, in bytes before compression. A frame
// takes the link for up to 2 seconds: a reset loses more of a longer one, and a shorter one compresses less well.
// Each session starts with small frames, so that even a short connection delivers some.
func NewWindow(maxFrame int) flow.Window {
	const delay = 2 * time.Second
	return flow.Window{Delay: delay, ChunkTime: delay, MinChunk: min(2<<10, maxFrame), MaxChunk: maxFrame}
}

// activityBytes is how many bytes of an incomplete frame count as activity. It is less than a packet, and enough
// that a peer cannot keep a connection open with a few bytes.
const activityBytes = 1000

// Activity returns a counter that increases with each frame received, and with each 1,000 bytes of an incomplete
// one. Timeouts compare it with an earlier value, so that a large frame can cross a slow link.
func (c *Conn) Activity() int64 { return c.activityInBytes() / activityBytes }

func (c *Conn) activityInBytes() int64 { return c.frames.Load()*activityBytes + c.arrived() }

// arrived returns the bytes received, including those of an incomplete TLS record if the transport counts them.
func (c *Conn) arrived() int64 {
	if c.watched != nil {
		return c.watched.Received()
	}
	return c.BytesIn()
}

// An IdleTimer detects that a connection has no [Conn.Activity] while the timer runs. It is safe for concurrent use.
type IdleTimer struct {
	conn    *Conn
	timeout time.Duration

	mu      sync.Mutex // protects the fields below
	timer   *time.Timer
	running bool
	before  int64 // the activity at the start of the current period
}

// NewIdleTimer returns a stopped timer. While it runs, it calls onActive after each period of the given length with
// activity, and onIdle after the first without. Both run in their own goroutine.
func (c *Conn) NewIdleTimer(timeout time.Duration, onActive, onIdle func()) *IdleTimer {
	t := &IdleTimer{conn: c, timeout: timeout}
	t.timer = time.AfterFunc(time.Hour, func() {
		t.mu.Lock()
		running, active := t.running, c.activityInBytes()-t.before >= activityBytes
		if running && active {
			t.startPeriod()
		}
		t.mu.Unlock()
		switch {
		case running && active:
			onActive()
		case running:
			onIdle()
		}
	})
	t.timer.Stop()
	return t
}

// Start starts the timer, unless it is running.
func (t *IdleTimer) Start() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.running {
		t.startPeriod()
	}
}

func (t *IdleTimer) startPeriod() {
	t.running, t.before = true, t.conn.activityInBytes()
	t.timer.Reset(t.timeout)
}

// Stop stops the timer.
func (t *IdleTimer) Stop() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.running = false
	t.timer.Stop()
}

// Receiving tells the peer that a frame of its is still arriving. The peer's other frames wait behind that one, so
// it would otherwise get no replies and end the connection.
type Receiving struct{}

// Kind returns KindReceiving.
func (*Receiving) Kind() Kind { return KindReceiving }

func (*Receiving) fields(*codec) {}

// OnSlowFrame adds a function to call for each Receiving frame that is sent or received. Add it before Receive and
// ReportReceiving run.
func (c *Conn) OnSlowFrame(fn func()) {
	earlier := c.onSlowFrame
	c.onSlowFrame = func() { earlier(); fn() }
}

// MarkActive counts as [Conn.Activity]. Call it while a large frame of another connection fills the same link, and so
// delays the frames of this one.
func (c *Conn) MarkActive() { c.frames.Add(1) }

// receivingInterval is the shortest time between two Receiving frames.
const receivingInterval = 5 * time.Second

// ReportReceiving sends Receiving every 5 seconds while more of an incomplete frame arrives. It returns when ctx
// ends, or with the error of a failed send.
func (c *Conn) ReportReceiving(ctx context.Context) error {
	tick := time.NewTicker(receivingInterval)
	defer tick.Stop()
	for reported := c.arrived(); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		if n := c.arrived(); n >= max(reported, c.arrivedAtFrame.Load())+activityBytes {
			c.onSlowFrame()
			if err := c.Send(&Receiving{}); err != nil {
				return err
			}
			reported = n
		}
	}
}
