package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
)

const (
	opScoreFit    = "fit, cross-validate and back-test a deal score, and rank the open deals"
	opRecordScore = "score of one deal with its reasons, over HTTP"
)

var dealScoring = section{name: "scoring", title: "Scoring", operations: []string{opScoreFit, opRecordScore}, measure: (*bench).measureScoring}

func (b *bench) measureScoring(ctx context.Context) (err error) {
	node := &sampleNode{cluster: cluster{dir: filepath.Join(b.dir, "scoring")}, records: max(b.nodeRecords, 15_000)}
	defer func() { err = errors.Join(err, node.close()) }()
	if err := node.open(ctx); err != nil {
		return err
	}
	admin, err := node.members[0].client()
	if err != nil {
		return err
	}
	// The node has no base currency for amounts.
	const fields = "type,lead_source,product,account.industry,account.number_of_employees,account.billing_address.country"
	a, start := admin.Analytics(), time.Now()
	ranked, _, err := a.Scores(ctx, api.ScoreQuery{Entity: "opportunity", Fields: fields, Limit: 200})
	if err != nil {
		return err
	}
	took := time.Since(start)
	b.note("a single master with %d closed and %d open deals", ranked.Evaluation.Records, ranked.Total)
	b.add(atMost(row{operation: opScoreFit, clients: 1, ours: formatDuration(took)}, took, 2*time.Second, time.Second, formatDuration))

	settings := map[string]string{"entity": "opportunity", "fields": fields}
	if _, err := admin.Models().Save(ctx, api.ModelDefinition{Name: "deal-score", Kind: "score", Settings: settings}); err != nil {
		return err
	}
	if _, err := admin.Models().Await(ctx, "deal-score"); err != nil {
		return err
	}
	var times []time.Duration
	for _, deal := range ranked.Items {
		start := time.Now()
		scores, _, err := a.RecordScores(ctx, "opportunity", deal.ID)
		if times = append(times, time.Since(start)); len(scores) == 0 || scores[0].Score == nil {
			return errors.Join(err, fmt.Errorf("deal %s has no score", deal.ID))
		}
	}
	slices.Sort(times)
	p50 := times[len(times)/2]
	b.add(atMost(row{operation: opRecordScore, clients: 1, ours: "p50 " + formatDuration(p50)}, p50, 2*time.Millisecond, time.Millisecond, formatDuration))
	return nil
}
