// Package preflight checks whether a machine is suitable for a node: its disk, clock, limits, ports and
// network links. Each finding states what was observed and how to fix it. The checks change nothing, apart
// from a temporary file that they remove.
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

	"github.com/tradepost-crm/tradepost/app/fleet/health"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/dirowner"
	"github.com/tradepost-crm/tradepost/internal/peer"
	"github.com/tradepost-crm/tradepost/internal/platform"
	"github.com/tradepost-crm/tradepost/internal/tunnel"
)

// Severity classifies a [Finding].
type Severity string

// Severities, from best to worst.
const (
	Good    Severity = "good"
	Warning Severity = "warning" // a node works, but the problem should be fixed soon
	Failure Severity = "failure" // a node would not work here, or would lose data
)

// A Finding is the result of one check.
type Finding struct {
	Check    string   `json:"check"`
	Severity Severity `json:"severity"`
	Detail   string   `json:"detail"`
	Remedy   string   `json:"remedy,omitempty"` // empty if the check passed
}

// A Machine describes what to check.
type Machine struct {
	Dir       string   // the data directory; it need not exist yet
	Listen    []string // TCP addresses on which the node will listen; empty if it is already running
	ListenUDP []string // UDP addresses on which the node will listen; empty if it is already running
	Masters   []string // sync addresses that the node will dial
	Peers     []string // other addresses that the node will dial; an unreachable one is only a warning

	Certificates []string  // PEM files
	Now          time.Time // the time at which the certificates must be valid

	Dial peer.DialFunc
}

// WorstSeverity returns the worst severity in list, or Good if list is empty.
func WorstSeverity(list []Finding) Severity {
	worst := Good
	for _, f := range list {
		if f.Severity == Failure || f.Severity == Warning && worst == Good {
			worst = f.Severity
		}
	}
	return worst
}

// FindingOf presents a problem of a node. It is a failure if the problem blocks some work.
func FindingOf(p api.NodeProblem) Finding {
	if p.Blocking {
		return Finding{string(p.Code), Failure, p.Message, p.Remedy}
	}
	return Finding{string(p.Code), Warning, p.Message, p.Remedy}
}

func checkDiskSpace(dir string) Finding {
	disk := platform.ProbeDisk(dir)
	f := goodFinding("disk space", "%.1f GiB free, %d %%", float64(disk.Free)/(1<<30), 100*disk.Free/max(1, disk.Total))
	for _, p := range health.DiskProblems(disk) {
		f.Severity, f.Detail, f.Remedy = FindingOf(p).Severity, f.Detail+": "+p.Message, p.Remedy
	}
	return f
}

func goodFinding(check, format string, args ...any) Finding {
	return Finding{check, Good, fmt.Sprintf(format, args...), ""}
}

// Check runs all checks and returns the findings in the order in which problems should be fixed.
func (m Machine) Check(ctx context.Context) []Finding {
	dir := nearestExistingDir(m.Dir)
	speed := m.checkFsync(ctx, dir) // run first: the file system check can detect ext4 fast commits only after some fsyncs
	out := []Finding{checkFileSystem(dir), checkDiskSpace(dir), speed, checkClock(), checkOpenFileLimit(), checkMemory()}
	out = append(out, m.checkPorts(ctx)...)
	out = append(out, m.checkLinks(ctx)...)
	for _, name := range m.Certificates {
		f, err := dirowner.With(dirowner.Owner(m.Dir), func() (Finding, error) { return CheckCertificate(name, m.Now), nil })
		if err != nil {
			f = Finding{"certificate", Failure, err.Error(), "Run the command as the user that runs the node."}
		}
		out = append(out, f)
	}
	return out
}

// nearestExistingDir returns dir if it exists, or else its nearest existing ancestor.
func nearestExistingDir(dir string) string {
	dir, err := filepath.Abs(dir)
	for err == nil {
		if s, e := os.Stat(dir); e == nil && s.IsDir() {
			return dir
		}
		parent := filepath.Dir(dir)
		if parent == dir {
			break
		}
		dir = parent
	}
	return dir
}

const (
	fsyncSamples     = 200                    // number of page writes to time
	fsyncWarnLatency = 10 * time.Millisecond  // etcd's recommended limit for p99 fsync latency
	fsyncFailLatency = 100 * time.Millisecond // above this, the masters repeatedly lose their leader
)

// checkFsync measures fsync latency, which every edit waits for.
func (m Machine) checkFsync(ctx context.Context, dir string) Finding {
	const check = "disk speed"
	times, err := timeFsyncs(ctx, dir)
	if err != nil {
		return Finding{check, Failure, err.Error(), "Use a data directory that the node can write to."}
	}
	slices.Sort(times)
	p99 := times[len(times)*99/100]
	detail := fmt.Sprintf("fsync p99: %v (%d samples)", p99.Round(10*time.Microsecond), len(times))
	switch {
	case p99 > fsyncFailLatency:
		return Finding{check, Failure, detail, "Every edit waits for an fsync. Use a local SSD that is not shared with other write-heavy workloads."}
	case p99 > fsyncWarnLatency:
		return Finding{check, Warning, detail, "Sufficient for a replica. A master needs a local SSD with a p99 of 10 ms or less."}
	}
	return goodFinding(check, "%s", detail)
}

func timeFsyncs(ctx context.Context, dir string) (_ []time.Duration, err error) {
	f, err := os.CreateTemp(dir, ".checkup-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.Close(), os.Remove(f.Name())) }()
	page := make([]byte, 4096)
	var times []time.Duration
	for i := range fsyncSamples {
		start := time.Now()
		if _, err := f.WriteAt(page, int64(i%64)*int64(len(page))); err != nil {
			return nil, err
		}
		if err := f.Sync(); err != nil {
			return nil, err
		}
		times = append(times, time.Since(start))
		if ctx.Err() != nil {
			break
		}
	}
	return times, nil
}

// checkPorts checks that the node can listen on all its addresses. It binds them at the same time to
// detect duplicates.
func (m Machine) checkPorts(ctx context.Context) (out []Finding) {
	var listeners []io.Closer
	record := func(check string, l io.Closer, err error) {
		if err != nil {
			out = append(out, Finding{check, Failure, err.Error(), "Stop the process that uses the port, or set another address under listen in the settings."})
			return
		}
		out, listeners = append(out, goodFinding(check, "free")), append(listeners, l)
	}
	for _, a := range m.Listen {
		l, err := new(net.ListenConfig).Listen(ctx, "tcp", a)
		record("port "+a, l, err)
	}
	for _, a := range m.ListenUDP {
		l, err := new(net.ListenConfig).ListenPacket(ctx, "udp", a)
		record("UDP port "+a, l, err)
	}
	for _, l := range listeners {
		l.Close() // nothing was written, so a close error does not matter
	}
	return out
}

// checkLinks dials all addresses concurrently, because each unreachable one takes seconds to time out.
func (m Machine) checkLinks(ctx context.Context) []Finding {
	addresses := slices.Compact(slices.Sorted(slices.Values(slices.Concat(m.Masters, m.Peers))))
	out := make([]Finding, len(addresses))
	var wg sync.WaitGroup
	for i, a := range addresses {
		wg.Go(func() {
			if out[i] = m.checkLink(ctx, a); out[i].Severity == Failure && !slices.Contains(m.Masters, a) {
				out[i].Severity = Warning
			}
		})
	}
	wg.Wait()
	return out
}

// checkLink checks that address accepts connections, and reports the path MTU.
func (m Machine) checkLink(ctx context.Context, address string) Finding {
	check := "link to " + address
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	start := time.Now()
	conn, err := m.Dial(ctx, address)
	elapsed, url := time.Since(start), ""
	if err == nil {
		url, err = tunnel.Check(ctx, conn)
	}
	if e, ok := errors.AsType[*peer.DialError](err); ok {
		return Finding{check, Failure, e.Err.Error(), health.RemedyOf(e)}
	}
	if err != nil {
		return Finding{check, Failure, err.Error(), "Check that the master is running and that the firewall allows connections from this machine to that port."}
	}
	mtu := pathMTU(conn)
	if err := conn.Close(); err != nil {
		return Finding{check, Warning, err.Error(), "Try again."}
	}
	detail := fmt.Sprintf("connected in %v", elapsed.Round(100*time.Microsecond))
	if url != "" {
		detail += " over HTTPS to " + url
	}
	if mtu > 0 {
		detail += fmt.Sprintf(", path MTU %d bytes", mtu)
	}
	if mtu > 0 && mtu < 1280 {
		return Finding{check, Warning, detail, "An MTU below 1280 bytes slows a link down and can break it. Check the tunnel's MTU."}
	}
	return goodFinding(check, "%s", detail)
}

// CertificateWarningPeriod is how long before its expiry a certificate causes a warning.
const CertificateWarningPeriod = 14 * 24 * time.Hour

// CheckCertificate checks the validity period of the certificate in a PEM file.
func CheckCertificate(name string, now time.Time) Finding {
	check := "certificate " + filepath.Base(name)
	text, err := os.ReadFile(name)
	if err != nil {
		return Finding{check, Failure, err.Error(), "Specify the file that contains the node's certificate."}
	}
	block, _ := pem.Decode(text)
	if block == nil {
		return Finding{check, Failure, "no PEM certificate", "Restore your saved copy; otherwise " + crm.ReplaceNodeAdvice + "."}
	}
	c, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return Finding{check, Failure, err.Error(), "Restore your saved copy; otherwise " + crm.ReplaceNodeAdvice + "."}
	}
	detail := fmt.Sprintf("valid until %s", c.NotAfter.Format(time.DateOnly))
	switch remaining := c.NotAfter.Sub(now); {
	case now.Before(c.NotBefore):
		const advice = "Correct the clock of this machine, or of the machine that signed the certificate."
		detail = fmt.Sprintf("not valid before %s, but the current time is %s",
			c.NotBefore.UTC().Format(time.DateTime), now.UTC().Format(time.DateTime))
		return Finding{check, Failure, detail, advice}
	case remaining <= 0:
		const advice = "If the clock is correct, keep the node running: a master renews its own certificate, and a branch " +
			"asks head office for approval on the Sync status page. The web certificate must be renewed manually."
		return Finding{check, Failure, "expired on " + c.NotAfter.Format(time.DateOnly), advice}
	case remaining < CertificateWarningPeriod:
		const advice = "A node renews its certificate automatically while it can reach the masters. " +
			"Run tradepost operator cert rotate to renew it now or see why renewal fails. " +
			"The web certificate must be renewed manually."
		return Finding{check, Warning, detail, advice}
	}
	return goodFinding(check, "%s", detail)
}
