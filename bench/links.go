package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/test/clustertest"
)

const (
	opLink           = "over a slow link"
	opEditBesideFile = "an edit, either way, during a file transfer at 64 kbit/s"
)

var links = section{name: "links", title: "Slow and unreliable links", operations: []string{opLink, opEditBesideFile, opIdle},
	measure: (*bench).measureLinks}

// slowestLink only has to finish its transfers, and that is a goal.
var slowestLink = clustertest.Link{Kbps: 2.4}

func allLinks() (list []clustertest.Link) {
	for _, kbps := range []float64{16, 64, 256, 2000} {
		list = append(list, clustertest.Link{Kbps: kbps}, clustertest.Link{Kbps: kbps, Resets: true})
	}
	return append(list, slowestLink, clustertest.Link{Kbps: 64, HTTPS: true}, clustertest.Link{Kbps: 64, Resets: true, HTTPS: true})
}

func (b *bench) measureLinks(ctx context.Context) error {
	b.note("links: complete nodes in virtual time with a round trip of %v, and resets every 20 to 40 s that also empty the "+
		"link's queue; %s records, %s edits, a file of %g MB", clustertest.LinkRTT,
		formatThousands(float64(b.linkWork.Records)), formatThousands(float64(b.linkWork.Edits)), float64(b.linkWork.FileBytes)/1e6)
	b.note("links: bytes are all traffic in both directions, with TLS and without TCP/IP headers, against the same work at " +
		"unlimited speed; time is against that work's bytes in the busier direction ÷ rate + 10 round trips")
	b.note("links: over HTTPS, the sync port is blocked and the master has a certificate from the cluster's web CA; " +
		"the comparison is still with the sync port")
	var errs []error
	for i, measure := range []func(context.Context) error{b.measureLinkMatrix, b.measureEditBesideFile, b.measureIdleTraffic} {
		if b.selected([]string{opLink, opEditBesideFile, opIdle}[i]) {
			errs = append(errs, measure(ctx))
		}
	}
	return errors.Join(errs...)
}

func (b *bench) measureLinkMatrix(ctx context.Context) error {
	clean, err := b.runLinkTrial(ctx, b.linkWork, clustertest.Link{})
	if err != nil {
		return err
	}
	for _, link := range b.links {
		transfers, err := b.runLinkTrial(ctx, b.linkWork, link)
		if err != nil {
			return err
		}
		for i, t := range transfers {
			b.add(linkRow(link, t, clean[i]))
		}
	}
	return nil
}

// linkRow compares a transfer over a link with the same one at unlimited speed.
func linkRow(link clustertest.Link, t, clean clustertest.Transfer) row {
	ideal := time.Duration(max(clean.Up, clean.Down))*time.Second/time.Duration(link.BytesPerSecond()) + 10*clustertest.LinkRTT
	describe := func(bytes int64, d time.Duration) string {
		return fmt.Sprintf("%s kB in %s s", formatThousands(float64(bytes)/1000), formatThousands(d.Seconds()))
	}
	bytes, took := float64(t.Up+t.Down)/float64(clean.Up+clean.Down), t.Took.Seconds()/ideal.Seconds()
	within := func(maxBytes, maxTime float64) (string, bool) {
		return fmt.Sprintf("≤ %g×, %g×", maxBytes, maxTime), bytes <= maxBytes && took <= maxTime
	}
	r := row{operation: strings.Join([]string{opLink, link.String(), t.Work}, ", "), ours: describe(t.Up+t.Down, t.Took),
		peers: []string{"clean: " + describe(clean.Up+clean.Down, ideal)}, ratio: fmt.Sprintf("bytes %.3f×, time %.2f×", bytes, took)}
	switch {
	case link == slowestLink:
		r.goal, r.goalMet = "finishes", true // otherwise the trial returns an error
	case link.HTTPS:
		r.budget, r.met = "finishes", true // otherwise the trial returns an error
		r.goal, r.goalMet = within(1.5, 2)
	case link.Resets:
		r.budget, r.met = within(1.5, 2)
		r.goal, r.goalMet = within(1.15, 1.3)
	default:
		r.budget, r.met = within(1.1, 1.3)
		r.goal, r.goalMet = within(1.02, 1.1)
	}
	return r
}

func (b *bench) measureEditBesideFile(ctx context.Context) error {
	trial := clustertest.LinkTrial{Records: 2, FileBytes: b.linkWork.FileBytes, TimeEdits: true}
	for _, link := range []clustertest.Link{{Kbps: 64}, {Kbps: 64, Resets: true}} {
		transfers, err := b.runLinkTrial(ctx, trial, link)
		if err != nil {
			return err
		}
		var edits []time.Duration
		for _, t := range transfers {
			edits = append(edits, t.Edits...)
		}
		if len(edits) == 0 {
			return errors.New("the files arrived before the first edit; use larger ones")
		}
		slices.Sort(edits)
		slowest := edits[len(edits)-1]
		r := row{operation: opEditBesideFile + strings.TrimPrefix(link.String(), "64 kbit/s"),
			ours: fmt.Sprintf("slowest of %d: %s; median %s", len(edits), formatDuration(slowest), formatDuration(edits[len(edits)/2]))}
		b.add(atMost(r, slowest, 5*time.Second, 2*time.Second, formatDuration))
	}
	return nil
}

func (b *bench) runLinkTrial(ctx context.Context, trial clustertest.LinkTrial, link clustertest.Link) ([]clustertest.Transfer, error) {
	trial.Link, trial.Limit = link, 24*time.Hour
	result, err := b.inVirtualTime(ctx, virtualJob{Trial: &trial})
	return result.Transfers, err
}
