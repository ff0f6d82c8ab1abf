// Package preflight looks whether a machine is fit for a node: its disk, clock, limits, ports and lines. Each finding
// says what was seen and what to do about it. It changes nothing but a file of its own that it removes again.
package preflight

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"
)

// A Grade says how bad a Finding is.
type Grade string

// The grades.
const (
	Good    Grade = "good"
	Warning Grade = "warning" // a node works, and somebody should look at it soon
	Failure Grade = "failure" // a node does not work here, or loses data
)

// A Finding is the result of one check.
type Finding struct {
	Check  string `json:"check"`
	Grade  Grade  `json:"grade"`
	Found  string `json:"found"`
	Remedy string `json:"remedy,omitempty"` // empty if all is good
}

// A Machine is what is looked at.
type Machine struct {
	Dir     string   // of the node; it need not exist yet
	Listen  []string // TCP addresses on which the node will listen; empty: it runs already
	Packets []string // UDP addresses, likewise
	Masters []string // sync addresses that it will call
	Peers   []string // more that it may call: it works without one, so that is a warning

	Certificates []string  // PEM files
	Now          time.Time // by which they are judged

	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// Worst returns the worst grade of a list; Good if it is empty.
func Worst(list []Finding) Grade {
	worst := Good
	for _, f := range list {
		if f.Grade == Failure || f.Grade == Warning && worst == Good {
			worst = f.Grade
		}
	}
	return worst
}

func good(check, format string, args ...any) Finding {
	return Finding{check, Good, fmt.Sprintf(format, args...), ""}
}

// Examine makes all checks, in the order in which trouble is mended best.
func (m Machine) Examine(ctx context.Context) []Finding {
	dir := existing(m.Dir)
	speed := m.fsync(ctx, dir) // first: a file system shows fast commits only once it has made some
	out := []Finding{fileSystem(dir), space(dir), speed, clock(), openFiles(), memory()}
	out = append(out, m.ports(ctx)...)
	out = append(out, m.lines(ctx)...)
	for _, name := range m.Certificates {
		out = append(out, Certificate(name, m.Now))
	}
	return out
}

// existing is the directory itself or the nearest above it that is there.
func existing(dir string) string {
	dir, err := filepath.Abs(dir)
	for err == nil {
		if s, e := os.Stat(dir); e == nil && s.IsDir() {
			return dir
		}
		up := filepath.Dir(dir)
		if up == dir {
			break
		}
		dir = up
	}
	return dir
}

const (
	syncs    = 200                    // writes of a page that are timed
	syncWarn = 10 * time.Millisecond  // what etcd asks of a disk, p99
	syncFail = 100 * time.Millisecond // then masters lose their leader again and again
)

// fsync times what each edit waits for.
func (m Machine) fsync(ctx context.Context, dir string) Finding {
	const check = "disk speed"
	times, err := timeSyncs(ctx, dir)
	if err != nil {
		return Finding{check, Failure, err.Error(), "Give the node a directory that it may write to."}
	}
	slices.Sort(times)
	p99 := times[len(times)*99/100]
	found := fmt.Sprintf("a page is safe on disk in %v, p99 of %d", p99.Round(10*time.Microsecond), len(times))
	switch {
	case p99 > syncFail:
		return Finding{check, Failure, found, "Each edit waits for this. Use a local SSD, and nothing else that writes as much."}
	case p99 > syncWarn:
		return Finding{check, Warning, found, "Good enough for a branch. A master needs a local SSD with 10 ms or less."}
	}
	return good(check, "%s", found)
}

func timeSyncs(ctx context.Context, dir string) (_ []time.Duration, err error) {
	f, err := os.CreateTemp(dir, ".checkup-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.Close(), os.Remove(f.Name())) }()
	page := make([]byte, 4096)
	var times []time.Duration
	for i := range syncs {
		began := time.Now()
		if _, err := f.WriteAt(page, int64(i%64)*int64(len(page))); err != nil {
			return nil, err
		}
		if err := f.Sync(); err != nil {
			return nil, err
		}
		times = append(times, time.Since(began))
		if ctx.Err() != nil {
			break
		}
	}
	return times, nil
}

// ports looks whether the node can listen at all its addresses at once: two of them may be the same.
func (m Machine) ports(ctx context.Context) (out []Finding) {
	var open []io.Closer
	note := func(check string, l io.Closer, err error) {
		if err != nil {
			out = append(out, Finding{check, Failure, err.Error(), "End what uses it, or give the node another address in its settings under listen."})
			return
		}
		out, open = append(out, good(check, "free")), append(open, l)
	}
	for _, a := range m.Listen {
		l, err := new(net.ListenConfig).Listen(ctx, "tcp", a)
		note("port "+a, l, err)
	}
	for _, a := range m.Packets {
		l, err := new(net.ListenConfig).ListenPacket(ctx, "udp", a)
		note("UDP port "+a, l, err)
	}
	for _, l := range open {
		l.Close() // nothing was written
	}
	return out
}

// lines calls all at once: each that is cut takes seconds.
func (m Machine) lines(ctx context.Context) []Finding {
	addresses := slices.Compact(slices.Sorted(slices.Values(slices.Concat(m.Masters, m.Peers))))
	out := make([]Finding, len(addresses))
	var calling sync.WaitGroup
	for i, a := range addresses {
		calling.Go(func() {
			if out[i] = m.reach(ctx, a); out[i].Grade == Failure && !slices.Contains(m.Masters, a) {
				out[i].Grade = Warning
			}
		})
	}
	calling.Wait()
	return out
}

// reach looks whether a master answers, and how large packets may be on the way there.
func (m Machine) reach(ctx context.Context, address string) Finding {
	check := "line to " + address
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	began := time.Now()
	conn, err := m.Dial(ctx, "tcp", address)
	if err != nil {
		return Finding{check, Failure, err.Error(), "See to it that the firewall lets this machine call that port, and that the master runs."}
	}
	took := time.Since(began)
	mtu := pathMTU(conn)
	if err := conn.Close(); err != nil {
		return Finding{check, Warning, err.Error(), "Try again."}
	}
	found := fmt.Sprintf("answers in %v", took.Round(100*time.Microsecond))
	if mtu > 0 {
		found += fmt.Sprintf(", packets of %d bytes", mtu)
	}
	if mtu > 0 && mtu < 1280 {
		return Finding{check, Warning, found, "Packets below 1280 bytes make a line slow, and break some: look at the tunnel's MTU."}
	}
	return good(check, "%s", found)
}

// CertificateWarning is how long before its end somebody should look at a certificate.
const CertificateWarning = 14 * 24 * time.Hour

// Certificate looks how long a certificate in a PEM file is good.
func Certificate(name string, now time.Time) Finding {
	check := "certificate " + filepath.Base(name)
	text, err := os.ReadFile(name)
	if err != nil {
		return Finding{check, Failure, err.Error(), "Name the file with the node's certificate."}
	}
	block, _ := pem.Decode(text)
	if block == nil {
		return Finding{check, Failure, "no PEM certificate", "Put the certificate back from a backup, or join the node again."}
	}
	c, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return Finding{check, Failure, err.Error(), "Put the certificate back from a backup, or join the node again."}
	}
	found := fmt.Sprintf("good until %s", c.NotAfter.Format(time.DateOnly))
	switch left := c.NotAfter.Sub(now); {
	case now.Before(c.NotBefore):
		return Finding{check, Failure, fmt.Sprintf("begins %s, and this clock says %s", c.NotBefore.UTC().Format(time.DateTime), now.UTC().Format(time.DateTime)), "Set the clock of this machine, or of the one that has signed it."}
	case c.IsCA && len(c.DNSNames)+len(c.IPAddresses) == 0 && left < CertificateWarning:
		return Finding{check, Failure, "the CA's time is over on " + c.NotAfter.Format(time.DateOnly), "Look at the clock. If it is right, the cluster needs a new CA: no node trusts another after that day."}
	case left <= 0:
		return Finding{check, Failure, "ended on " + c.NotAfter.Format(time.DateOnly), "If the clock is right, join the node again with a new token, or get a new certificate for browsers."}
	case left < CertificateWarning:
		return Finding{check, Warning, found, "A node gets a new one by itself while it reaches the masters: tradepost cert rotate does so now, or says why not. Renew the one for browsers yourself."}
	}
	return good(check, "%s", found)
}
