package probe

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"net"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/fleet/wan"
	"github.com/tradepost-crm/tradepost/internal/flow"
)

// Request types, one byte each.
const (
	requestEcho     = 'e' // the reply is the same byte
	requestSample   = 's' // the reply is minSampleBytes long, and doubles with each request up to maxSampleBytes
	requestExchange = 'x' // followed by a message; the reply is a message
)

const (
	echoInterval      = 50 * time.Millisecond // minimum time between echoes
	maxEchoesInFlight = 4                     // about one second of a link of 2.4 kbit/s

	minSampleBytes = 256
	maxSampleBytes = 128 << 10
	sampleDuration = 400 * time.Millisecond // a sample that takes this long is the last one

	serveTimeout = 30 * time.Second // how long Serve waits for more bytes
	fetchTimeout = 20 * time.Second // how long a client waits for the reports of other nodes
)

// withConn dials the node at addr and runs fn on the connection, which is closed when fn returns or ctx
// ends.
func (p *Prober) withConn(ctx context.Context, addr string, fn func(net.Conn) error) error {
	c, err := p.cfg.Dial(ctx, addr)
	if err != nil {
		return err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	return fn(c)
}

// Serve handles probe requests from the given node until it disconnects or reaches the request limit for
// one probe. The caller must have verified the node's certificate and membership.
func (p *Prober) Serve(ctx context.Context, c net.Conn, from uint32) (err error) {
	if watched := flow.Of(c); watched != nil {
		watched.SetTimeout(serveTimeout)
	} else {
		c = flow.Watch(c, serveTimeout)
	}
	r, sampleBytes := bufio.NewReader(c), minSampleBytes
	for n := 0; n <= wan.EchoesPerProbe && err == nil; n++ {
		var request byte
		switch request, err = r.ReadByte(); {
		case err == io.EOF:
			return nil
		case err != nil:
		case request == requestEcho:
			_, err = c.Write([]byte{requestEcho})
		case request == requestSample:
			_, err = c.Write(make([]byte, sampleBytes))
			if sampleBytes *= 2; sampleBytes > maxSampleBytes {
				return err
			}
		case request == requestExchange:
			err = p.answerExchange(ctx, r, c, from)
		default:
			err = fmt.Errorf("serve probe: unknown request %#x", request)
		}
	}
	return err
}

// burst calls send once per echo, at fixed intervals, until ctx ends. It adds an element to inFlight for each echo,
// which the caller removes when the echo returns or is lost.
func burst(ctx context.Context, inFlight chan<- struct{}, send func(i int)) {
	for i := range wan.EchoesPerProbe {
		select {
		case <-ctx.Done():
			return
		case inFlight <- struct{}{}:
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(echoInterval): // also before the first echo, so that it does not queue behind the handshake
			send(i)
		}
	}
}

// measureEchoes sends a burst on c and returns the round-trip times, measured with the monotonic clock. On
// error it returns those measured so far.
func measureEchoes(ctx context.Context, c net.Conn) (rtts []time.Duration, err error) {
	ctx, cancel := context.WithCancel(ctx)
	var sender sync.WaitGroup
	defer sender.Wait()
	defer cancel()
	sent, inFlight := make(chan time.Time, wan.EchoesPerProbe), make(chan struct{}, maxEchoesInFlight)
	sender.Go(func() {
		defer close(sent)
		burst(ctx, inFlight, func(int) {
			sent <- time.Now()
			_, _ = c.Write([]byte{requestEcho}) // on failure, reading the reply fails too
		})
	})
	for at := range sent {
		if _, err := io.ReadFull(c, make([]byte, 1)); err != nil {
			return rtts, err
		}
		rtts = append(rtts, time.Since(at))
		<-inFlight
	}
	return rtts, nil
}

// measurePings sends a burst of packets. It returns the round-trip times of those that were answered, and
// the first error.
func measurePings(ctx context.Context, ping func() (time.Duration, error)) (rtts []time.Duration, err error) {
	var elapsed [wan.EchoesPerProbe]time.Duration
	var errs [wan.EchoesPerProbe]error
	var wg sync.WaitGroup
	inFlight := make(chan struct{}, maxEchoesInFlight)
	burst(ctx, inFlight, func(i int) {
		wg.Go(func() {
			elapsed[i], errs[i] = ping()
			<-inFlight
		})
	})
	wg.Wait()
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	for i, d := range elapsed {
		if errs[i] == nil {
			rtts = append(rtts, d)
		}
	}
	return rtts, cmp.Or(errs[:]...)
}

// measureThroughput downloads growing samples and returns the throughput of the last one in bytes per second,
// excluding the round trip of the request. It stops early on a slow link, so that it delays sync by about a second
// at most.
func measureThroughput(c net.Conn, rtt time.Duration) (float64, error) {
	for size := int64(minSampleBytes); ; size *= 2 {
		start := time.Now()
		if _, err := c.Write([]byte{requestSample}); err != nil {
			return 0, err
		}
		if _, err := io.CopyN(io.Discard, c, size); err != nil {
			return 0, err
		}
		if elapsed := max(time.Since(start)-rtt, time.Millisecond); elapsed >= sampleDuration || size == maxSampleBytes {
			return math.Round(float64(size) / elapsed.Seconds()), nil
		}
	}
}
