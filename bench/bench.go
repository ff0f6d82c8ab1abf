package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/test/clustertest"
)

// options selects the operations to measure and the size of each workload.
type options struct {
	only           *regexp.Regexp // operations to measure
	sections       []section      // sections to measure; nil means all
	root           string         // if set, the run updates the results page in the repository at this path
	profileDir     string         // if set, the run writes CPU profiles of Tradepost there instead of results
	rounds         int            // rounds per comparison
	roundDuration  time.Duration  // how long one engine runs in a round
	scale          float64        // data set size; 1 is 20,000 accounts
	accounts       int            // number of accounts in the list benchmarks
	nodeRecords    int            // records on the node that is bootstrapped and restarted, and in the imported archive
	backlog        int            // edits that the offline branch queues
	importRows     int            // rows in the imported file
	auditEntries   int            // entries in the audit log that is verified
	rtts           []time.Duration
	edits          int           // requests or edits per WAN benchmark
	idleDuration   time.Duration // how long to measure an idle node
	quietPeriod    time.Duration // how long a link must carry no traffic to count as quiet
	replicas       int           // replicas connected to the master whose metrics are scraped
	growthRecords  []int         // sizes of the growth benchmark, ascending
	growthReplicas []int
	orgs           int // organizations on the host
	restarts       int
	links          []clustertest.Link
	linkWork       clustertest.LinkTrial // the amount of work on each link
	idleLink       time.Duration         // how long to measure an idle link, in virtual time
	seeds          int                   // number of simulated histories
	sites          int                   // sites in the largest placement problem
	workday        workdayOptions
}

func fullOptions() options {
	return options{
		rounds:         3,
		roundDuration:  700 * time.Millisecond,
		scale:          1,
		accounts:       100_000,
		nodeRecords:    500_000,
		backlog:        100_000,
		importRows:     100_000,
		auditEntries:   10_000_000,
		replicas:       200,
		rtts:           []time.Duration{80 * time.Millisecond, 200 * time.Millisecond},
		edits:          20,
		idleDuration:   30 * time.Second,
		quietPeriod:    60 * time.Millisecond,
		restarts:       3,
		orgs:           1000,
		seeds:          100,
		sites:          1000,
		growthRecords:  []int{50_000, 500_000, 5_000_000},
		growthReplicas: []int{1, 20, 200},
		links:          allLinks(),
		linkWork:       clustertest.LinkTrial{Records: 20_000, Edits: 5000, FileBytes: 10e6},
		idleLink:       3 * time.Hour,
		workday:        workdayOptions{users: []int{250, 500, 1000, 2000}, duration: time.Minute, interval: 10 * time.Second},
	}
}

// mainOptions selects the main rows, and shrinks the data so that they finish within three minutes on two
// cores. Time limits that depend on the amount of data shrink in proportion.
func mainOptions() options {
	o := fullOptions()
	operations := []string{
		opCommit, opCreateHTTP, opConsensus, opListIndexed, opListUnindexed, opList, opPage, opPointHTTP,
		opMonth, opMonthCold, opBootstrap, opReopen, opCatchUp, opCatchUpWrite,
	}
	o.only = regexp.MustCompile("^(" + strings.Join(mapSlice(operations, regexp.QuoteMeta), "|") + ")$")
	o.roundDuration, o.scale, o.accounts, o.nodeRecords, o.backlog = 300*time.Millisecond, 0.2, 20_000, 50_000, 10_000
	return o
}

func smokeOptions() options {
	return options{
		rounds:         1,
		roundDuration:  30 * time.Millisecond,
		scale:          0.01,
		accounts:       1000,
		nodeRecords:    3000,
		backlog:        300,
		importRows:     3000,
		auditEntries:   20_000,
		replicas:       2,
		rtts:           []time.Duration{20 * time.Millisecond},
		edits:          2,
		idleDuration:   100 * time.Millisecond,
		quietPeriod:    20 * time.Millisecond,
		restarts:       1,
		orgs:           4,
		seeds:          2,
		sites:          100,
		growthRecords:  []int{2000, 4000},
		growthReplicas: []int{1, 3},
		links:          allLinks()[:1],
		linkWork:       clustertest.LinkTrial{Records: 200, Edits: 50, FileBytes: 300e3},
		idleLink:       time.Minute,
		workday:        workdayOptions{users: []int{5}, duration: time.Second, interval: 300 * time.Millisecond},
	}
}

// A bench holds the options and results of one section.
//
// Its methods are spread over one file for each measurement. Like a [testing.B], it only gives them their options and
// collects their results; each measurement keeps its own state.
type bench struct {
	options
	dir   string // temporary directory for all files of the section
	notes []string
	rows  []row
	plots []plot
}

// A section is a group of related benchmarks. It runs if any of its operations is selected.
type section struct {
	name       string // its name in the -sections flag
	title      string // its heading on the results page
	operations []string
	measure    func(*bench, context.Context) error
}

// sections lists all sections in the order of the results page.
var sections = []section{branchUser, userLists, workday, sustainedWrites, localOperations, creating, consensus, wanLatency, branch, catchUp, links,
	growth, fleetGrowth, digestCost, importing, archives, crossSell, mailboxSync, campaigns, workflows, plugins, phoneCalls,
	customerAnalyses, forecasts, dealScoring, repairs, security, largeAuditLog, diskEncryption, scraping, hosting,
	mirroring, histories, planning}

func sectionNames() string {
	return strings.Join(mapSlice(sections, func(s section) string { return s.name }), ", ")
}

// parseSections returns the sections in a comma-separated list of names.
func parseSections(names string) (list []section, err error) {
	for name := range strings.SplitSeq(names, ",") {
		i := slices.IndexFunc(sections, func(s section) bool { return s.name == name })
		if i < 0 {
			return nil, fmt.Errorf("there is no section %q: choose from %s", name, sectionNames())
		}
		list = append(list, sections[i])
	}
	return list, nil
}

// run measures the selected sections and returns their rows. A section that fails keeps its old results on
// the page, and does not stop the others.
func run(ctx context.Context, o options) (rows []row, err error) {
	if o.only == nil {
		o.only = regexp.MustCompile("")
	}
	if o.sections == nil {
		o.sections = sections
	}
	var errs []error
	for _, s := range o.sections {
		b := &bench{options: o}
		if !b.anySelected(s.operations) {
			continue
		}
		fmt.Printf("\n## %s\n", s.title)
		began := time.Now()
		steal := watchSteal()
		err := b.measure(ctx, s)
		b.note("CPU steal time: %.0f%%", steal())
		if err == nil && o.root != "" {
			err = b.publish(o.root, s)
		}
		if err != nil {
			fmt.Println("failed:", err)
			errs = append(errs, fmt.Errorf("section %s: %w", s.name, err))
		}
		fmt.Printf("section %s took %s\n", s.name, formatDuration(time.Since(began)))
		if rows = append(rows, b.rows...); ctx.Err() != nil {
			break
		}
	}
	return rows, errors.Join(append(errs, ctx.Err())...)
}

// measure runs a section in a temporary directory.
func (b *bench) measure(ctx context.Context, s section) (err error) {
	if b.dir, err = os.MkdirTemp("", "tradepost-bench-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(b.dir)) }()
	if err := os.Chmod(b.dir, 0o711); err != nil { // the postgres user must be able to reach its subdirectory
		return err
	}
	machine, err := describeMachine(b.dir)
	if err != nil {
		return err
	}
	b.note("%s; comparisons are medians of %d rounds of %v", strings.Join(machine, "; "), b.rounds, b.roundDuration)
	return s.measure(b, ctx)
}

func (b *bench) selected(operation string) bool { return b.only.MatchString(operation) }

func (b *bench) anySelected(operations []string) bool {
	for _, op := range operations {
		if b.selected(op) {
			return true
		}
	}
	return false
}

// subdir creates a subdirectory of the run's temporary directory.
func (b *bench) subdir(name string) (string, error) {
	dir := filepath.Join(b.dir, name)
	return dir, os.MkdirAll(dir, 0o700)
}

// add prints and saves a result. A run that writes profiles has no results, because the profiler slows
// Tradepost but not its peers.
func (b *bench) add(r row) {
	if b.profileDir != "" {
		return
	}
	b.rows = append(b.rows, r)
	fmt.Println(r)
}

// note prints a remark and saves it for the list below the result table.
func (b *bench) note(format string, args ...any) {
	if b.profileDir != "" {
		return
	}
	line := fmt.Sprintf(format, args...)
	b.notes = append(b.notes, line)
	fmt.Println(line)
}
