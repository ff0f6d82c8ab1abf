// Command bench compares Tradepost with SQLite and PostgreSQL on the same data set in a single run, and
// prints each operation with its performance budget.
//
//	go run . [-main] [-quick] [-only regexp] [-rounds n] [-records n] [-backlog n] [-profile DIR]
//	go run . -office DIR [-records n]
//
// The second form measures nothing. It serves a node with the sample company's records for the web app's
// benchmarks in web/bench, and keeps the directory for the next run.
//
// The engines alternate within each round and results are medians over the rounds, so a slowdown of the
// machine affects all engines alike. Compare the ratios, not the absolute times. SQLite is
// modernc.org/sqlite in this process (WAL, synchronous=FULL). PostgreSQL runs if Debian's version 15 is
// installed; it uses a temporary directory and listens only on a Unix socket. Rows from these two are
// fetched but not decoded, whereas Tradepost's records are decoded.
//
// This is a separate module so that the database drivers are not dependencies of the product.
package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"syscall"
)

func main() {
	if runIfChild(os.Args) {
		return
	}
	o := fullOptions()
	mainRows := flag.Bool("main", false, "measure only the main rows, on less data")
	quick := flag.Bool("quick", false, "smoke test with tiny data and short rounds; the timings are not meaningful")
	only := flag.String("only", "", "measure only the operations that match this regular `expression`")
	rounds := flag.Int("rounds", 0, fmt.Sprintf("number of rounds per comparison; results are medians over the rounds (default %d)", o.rounds))
	records := flag.Int("records", 0, fmt.Sprintf("number of records on the node that is bootstrapped and restarted (default %d)", o.nodeRecords))
	backlog := flag.Int("backlog", 0, fmt.Sprintf("number of edits that a branch queues during 72 hours offline (default %d)", o.backlog))
	profile := flag.String("profile", "", "write a CPU profile of Tradepost for each operation to this `directory`, and report no timings")
	office := flag.String("office", "", "serve a node with -records sample records from this `directory` instead of running benchmarks")
	flag.Parse()
	if *mainRows {
		o = mainOptions()
	}
	selection := o.only
	if *quick {
		o = smokeOptions()
	}
	var err error
	if *only != "" {
		selection, err = regexp.Compile(*only)
	}
	if err != nil || min(*rounds, *records, *backlog) < 0 || flag.NArg() > 0 {
		fmt.Fprintln(os.Stderr, "bench: -only must be a regular expression, numbers must be positive, and positional arguments are not allowed")
		os.Exit(2)
	}
	o.only, o.profileDir = selection, *profile
	o.rounds, o.nodeRecords, o.backlog = cmp.Or(*rounds, o.rounds), cmp.Or(*records, o.nodeRecords), cmp.Or(*backlog, o.backlog)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	if *office != "" {
		err = serveSampleNode(ctx, *office, o.nodeRecords)
	} else {
		err = runAndReport(ctx, o)
	}
	if stop(); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

// runAndReport runs the benchmarks and prints which targets they meet. A missed target is not an error.
func runAndReport(ctx context.Context, o options) error {
	b, err := run(ctx, o)
	if b != nil {
		fmt.Print("\n", b.verdicts())
	}
	return err
}
