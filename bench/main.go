// Command bench compares Tradepost with SQLite and PostgreSQL on the same data set in a single run, and
// prints each operation with its performance budget.
//
//	go run . [-only regexp] [-rounds n] [-quick] [-records n] [-backlog n] [-markdown FILE] [-profile DIR]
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
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"syscall"
)

func main() {
	if runIfChild(os.Args) {
		return
	}
	o := fullOptions()
	flag.IntVar(&o.nodeRecords, "records", o.nodeRecords, "number of records on the node that is bootstrapped and restarted")
	flag.IntVar(&o.backlog, "backlog", o.backlog, "number of edits that a branch queues during 72 hours offline")
	only := flag.String("only", "", "measure only the operations that match this regular `expression`")
	quick := flag.Bool("quick", false, "smoke test with tiny data and short rounds; the timings are not meaningful")
	rounds := flag.Int("rounds", o.rounds, "number of rounds per comparison; results are medians over the rounds")
	markdown := flag.String("markdown", "", "also write the result to this `file`")
	profile := flag.String("profile", "", "write a CPU profile of Tradepost for each operation to this `directory`, and report no timings")
	office := flag.String("office", "", "serve a node with -records sample records from this `directory` instead of running benchmarks")
	flag.Parse()
	if *quick {
		o = smokeOptions() // the size flags apply only to a full run
	}
	var err error
	if o.only, err = regexp.Compile(*only); err != nil || *rounds < 1 || flag.NArg() > 0 {
		fmt.Fprintln(os.Stderr, "bench: -only must be a regular expression, -rounds must be at least 1, and positional arguments are not allowed:", err)
		os.Exit(2)
	}
	o.rounds, o.profileDir = *rounds, *profile
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if *office != "" {
		if err := serveSampleNode(ctx, *office, o.nodeRecords); err != nil {
			fmt.Fprintln(os.Stderr, "bench:", err)
			stop()
			os.Exit(1)
		}
		return
	}
	if err := runAndReport(ctx, o, *markdown); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		stop()
		os.Exit(1)
	}
}

// runAndReport runs the benchmarks and prints the result table. If markdown is not empty, it also writes
// the table to that file.
func runAndReport(ctx context.Context, o options, markdown string) error {
	b, err := run(ctx, o)
	if err != nil {
		return err
	}
	text := b.markdown()
	fmt.Print("\n", text)
	if markdown == "" {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(markdown), 0o755); err != nil {
		return err
	}
	return os.WriteFile(markdown, []byte(text), 0o644)
}
