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

// What a caller asks for, one byte each.
const (
	askEcho     = 'e' // the same byte
	askSample   = 's' // sampleBytes bytes, and the end of the connection
	askExchange = 'x' // a message for the message that follows
)

const (
	spacing     = 50 * time.Millisecond // between the echoes of a train, which do not wait for each other
	sampleBytes = 256 << 10
	answerTime  = 10 * time.Second // for a connection, and for a train
	callTime    = 2 * time.Minute  // for all that is said on a connection: a sample passes a line of 20 kbit/s
)

// call gives fn a connection to the node at addr, which ends with ctx.
func (p *Prober) call(ctx context.Context, addr string, fn func(net.Conn) error) error {
	dialing, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	c, err := p.cfg.Dial(dialing, addr)
	if err != nil {
		return err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	if err := c.SetDeadline(time.Now().Add(callTime)); err != nil {
		return err
	}
	return fn(c)
}

// Answer serves a connection of the node from, whose certificate and standing the caller has checked, until that
// hangs up or has had as much as a probe needs.
func (p *Prober) Answer(ctx context.Context, c net.Conn, from uint32) error {
	err := c.SetDeadline(time.Now().Add(callTime))
	r := bufio.NewReader(c)
	for n := 0; n <= wan.Echoes && err == nil; n++ {
		var ask byte
		switch ask, err = r.ReadByte(); {
		case err == io.EOF:
			return nil
		case err != nil:
		case ask == askEcho:
			_, err = c.Write([]byte{askEcho})
		case ask == askSample:
			_, err = c.Write(make([]byte, sampleBytes))
			return err
		case ask == askExchange:
			err = p.answerExchange(ctx, r, c, from)
		default:
			err = fmt.Errorf("answer a probe: unknown request %#x", ask)
		}
	}
	return err
}

// train calls send for each echo at its time, until ctx ends.
func train(ctx context.Context, send func(i int)) {
	for i := range wan.Echoes {
		select {
		case <-ctx.Done():
			return
		case <-time.After(spacing): // before the first too, so that it does not wait behind the handshake
			send(i)
		}
	}
}

// echoes returns the round trips of a train on c, those before an error too. They are timed by the monotonic clock.
func echoes(ctx context.Context, c net.Conn) (rtts []time.Duration, err error) {
	if err := c.SetDeadline(time.Now().Add(answerTime)); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	var sending sync.WaitGroup
	defer sending.Wait()
	defer cancel()
	sent := make(chan time.Time, wan.Echoes)
	sending.Go(func() {
		defer close(sent)
		train(ctx, func(int) {
			sent <- time.Now()
			_, _ = c.Write([]byte{askEcho}) // the read of its answer fails too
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

// pings returns the round trips of a train of packets that were answered, and the error of the first that was not.
func pings(ctx context.Context, ping func() (time.Duration, error)) (rtts []time.Duration, err error) {
	var took [wan.Echoes]time.Duration
	var errs [wan.Echoes]error
	var waiting sync.WaitGroup
	train(ctx, func(i int) { waiting.Go(func() { took[i], errs[i] = ping() }) })
	waiting.Wait()
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	for i, d := range took {
		if errs[i] == nil {
			rtts = append(rtts, d)
		}
	}
	return rtts, cmp.Or(errs[:]...)
}

// download returns the bytes a second of a sample, without the round trip that it takes to ask for it.
func download(c net.Conn, rtt time.Duration) (float64, error) {
	began := time.Now()
	if _, err := c.Write([]byte{askSample}); err != nil {
		return 0, err
	}
	if _, err := io.CopyN(io.Discard, c, sampleBytes); err != nil {
		return 0, err
	}
	return math.Round(sampleBytes / max(time.Since(began)-rtt, time.Millisecond).Seconds()), nil
}
