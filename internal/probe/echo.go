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

	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
)

// Request types, one byte each.
const (
	requestEcho     = 'e' // the reply is the same byte
	requestSample   = 's' // the reply is sampleBytes bytes, then the connection closes
	requestExchange = 'x' // followed by a message; the reply is a message
)

const (
	echoInterval = 50 * time.Millisecond // time between echoes; each is sent without waiting for the previous reply
	sampleBytes  = 256 << 10
	replyTimeout = 10 * time.Second // timeout for dialing; also the timeout for one burst of echoes
	connTimeout  = 2 * time.Minute  // limits a whole connection; enough for a throughput sample at 20 kbit/s
)

// withConn dials the node at addr and runs fn on the connection, which is closed when fn returns or ctx
// ends.
func (p *Prober) withConn(ctx context.Context, addr string, fn func(net.Conn) error) error {
	dialCtx, cancel := context.WithTimeout(ctx, replyTimeout)
	defer cancel()
	c, err := p.cfg.Dial(dialCtx, addr)
	if err != nil {
		return err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	if err := c.SetDeadline(time.Now().Add(connTimeout)); err != nil {
		return err
	}
	return fn(c)
}

// Serve handles probe requests from the given node until it disconnects or reaches the request limit for
// one probe. The caller must have verified the node's certificate and membership.
func (p *Prober) Serve(ctx context.Context, c net.Conn, from uint32) error {
	err := c.SetDeadline(time.Now().Add(connTimeout))
	r := bufio.NewReader(c)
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
			return err
		case request == requestExchange:
			err = p.answerExchange(ctx, r, c, from)
		default:
			err = fmt.Errorf("serve probe: unknown request %#x", request)
		}
	}
	return err
}

// burst calls send once per echo, at fixed intervals, until ctx ends.
func burst(ctx context.Context, send func(i int)) {
	for i := range wan.EchoesPerProbe {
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
	if err := c.SetDeadline(time.Now().Add(replyTimeout)); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	var sender sync.WaitGroup
	defer sender.Wait()
	defer cancel()
	sent := make(chan time.Time, wan.EchoesPerProbe)
	sender.Go(func() {
		defer close(sent)
		burst(ctx, func(int) {
			sent <- time.Now()
			_, _ = c.Write([]byte{requestEcho}) // on failure, reading the reply fails too
		})
	})
	for at := range sent {
		if _, err := io.ReadFull(c, make([]byte, 1)); err != nil {
			return rtts, err
		}
		rtts = append(rtts, time.Since(at))
	}
	return rtts, nil
}

// measurePings sends a burst of packets. It returns the round-trip times of those that were answered, and
// the first error.
func measurePings(ctx context.Context, ping func() (time.Duration, error)) (rtts []time.Duration, err error) {
	var elapsed [wan.EchoesPerProbe]time.Duration
	var errs [wan.EchoesPerProbe]error
	var wg sync.WaitGroup
	burst(ctx, func(i int) { wg.Go(func() { elapsed[i], errs[i] = ping() }) })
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

// measureThroughput downloads a sample and returns the throughput in bytes per second, excluding the round
// trip of the request.
func measureThroughput(c net.Conn, rtt time.Duration) (float64, error) {
	start := time.Now()
	if _, err := c.Write([]byte{requestSample}); err != nil {
		return 0, err
	}
	if _, err := io.CopyN(io.Discard, c, sampleBytes); err != nil {
		return 0, err
	}
	return math.Round(sampleBytes / max(time.Since(start)-rtt, time.Millisecond).Seconds()), nil
}
