// Command bench measures Tradepost and compares it with other databases on the same data in the same run.
// README.md in this directory describes the sections, the peers and the method.
//
//	go run . [-sections a,b] [-rounds n] [-publish ROOT]
//	go run . [-main] [-quick] [-sections a,b] [-only regexp] [-rounds n] [-accounts n] [-records n] [-backlog n] [-profile DIR]
//	go run . -sections workday [-records n] [-users a,b] [-duration d] [-profile DIR]
//	go run . -office DIR [-records n]
//
// The last form measures nothing. It serves a node with the sample company's records for the web app's
// benchmarks in web/bench, and keeps the directory for the next run.
//
// This is a separate module so that the database drivers are not dependencies of the product.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

func main() {
	if runIfChild(os.Args) {
		return
	}
	o, office, err := parseFlags(os.Args[1:])
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	if office != "" {
		err = serveSampleNode(ctx, office, o.nodeRecords)
	} else {
		var rows []row
		rows, err = run(ctx, o)
		fmt.Print("\n", verdicts(rows)) // a missed target is not an error
	}
	if stop(); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

// parseFlags returns the options of a run, and the value of -office.
func parseFlags(args []string) (o options, office string, err error) {
	o = fullOptions()
	f := flag.NewFlagSet("bench", flag.ExitOnError)
	mainRows := f.Bool("main", false, "measure only the main rows, on less data")
	quick := f.Bool("quick", false, "smoke test with tiny data and short rounds; the timings are not meaningful")
	names := f.String("sections", "", "measure only the sections in this comma-separated `list`: "+sectionNames())
	only := f.String("only", "", "measure only the operations that match this regular `expression`")
	rounds := f.Uint("rounds", 0, fmt.Sprintf("number of rounds per comparison; results are medians over the rounds (default %d)", o.rounds))
	recordsUsage := fmt.Sprintf("number of records on the node that is bootstrapped and restarted, "+
		"in the working day, and in the imported archive (default %d)", o.nodeRecords)
	records := f.Uint("records", 0, recordsUsage)
	backlog := f.Uint("backlog", 0, fmt.Sprintf("number of edits that a branch queues during 72 hours offline (default %d)", o.backlog))
	accounts := f.Uint("accounts", 0, fmt.Sprintf("number of accounts in the list benchmarks (default %d)", o.accounts))
	var users []int
	f.Func("users", fmt.Sprint("comma-separated `list` of the numbers of users to try in the working day; default ", o.workday.users),
		func(list string) error {
			for text := range strings.SplitSeq(list, ",") {
				n, err := strconv.Atoi(text)
				if err != nil || n <= 0 {
					return fmt.Errorf("%q is not a positive number", text)
				}
				users = append(users, n)
			}
			return nil
		})
	duration := f.Duration("duration", 0, fmt.Sprintf("how long to measure each number of users (default %v)", o.workday.duration))
	root := f.String("publish", "", "replace the measured sections on the results page of the repository in this `directory`")
	profile := f.String("profile", "", "write a CPU profile of Tradepost for each operation to this `directory`, and report no timings")
	f.StringVar(&office, "office", "", "serve a node with -records sample records from this `directory` instead of running benchmarks")
	_ = f.Parse(args) // exits on an error
	if f.NArg() > 0 {
		return o, "", fmt.Errorf("unexpected argument %q: see -help", f.Arg(0))
	}
	resized := *records > 0 || *backlog > 0 || *accounts > 0 || users != nil || *duration != 0
	if *root != "" && (*mainRows || *quick || *only != "" || *profile != "" || resized) {
		return o, "", errors.New("the results page takes only whole sections at full size: with -publish, use only -sections and -rounds")
	}
	if *mainRows {
		o = mainOptions()
	}
	if selection := o.only; *quick {
		o = smokeOptions()
		o.only = selection
	}
	if *only != "" {
		if o.only, err = regexp.Compile(*only); err != nil {
			return o, "", fmt.Errorf("-only: %w", err)
		}
	}
	if *names != "" {
		o.sections, err = parseSections(*names)
	}
	if users != nil {
		o.workday.users = slices.Sorted(slices.Values(users))
	}
	if o.workday.duration = cmp.Or(*duration, o.workday.duration); *duration < 0 {
		return o, "", errors.New("-duration must be positive")
	}
	o.root, o.profileDir, o.accounts = *root, *profile, cmp.Or(int(*accounts), o.accounts)
	o.rounds, o.nodeRecords, o.backlog = cmp.Or(int(*rounds), o.rounds), cmp.Or(int(*records), o.nodeRecords), cmp.Or(int(*backlog), o.backlog)
	return o, office, err
}
