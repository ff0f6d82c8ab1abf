package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/test/pgtest"
)

const (
	opMirrorCopy = "first copy of the PostgreSQL mirror, including its setup"
	opMirrorLag  = "from an edit to its row in PostgreSQL, at 500 edits/s"

	mirrorEditRate = 500
)

var mirroring = section{name: "mirror", title: "PostgreSQL mirror", operations: []string{opMirrorCopy, opMirrorLag}, measure: (*bench).measureMirror}

func (b *bench) measureMirror(ctx context.Context) (err error) {
	pg, err := pgtest.New()
	if err != nil {
		return b.skipIfMissing(err, "the mirror", "postgresql from Debian")
	}
	c := &cluster{dir: b.dir, serveHTTP: true}
	defer func() { err = errors.Join(err, c.close(), pg.Close()) }()
	d := makeData(42, max(float64(b.nodeRecords)/recordsAtScaleOne, 0.0045), 0)
	if err := c.startLoadedMaster(ctx, nil, d); err != nil {
		return err
	}
	cl, clientErr := c.members[0].client()
	conn, err := pgx.Connect(ctx, pg.URL())
	if err = cmp.Or(clientErr, err); err != nil {
		return err
	}
	defer conn.Close(ctx)
	var schema string
	var rows int
	ours, plain := make([]time.Duration, b.rounds), make([]time.Duration, b.rounds)
	for i := range b.rounds {
		schema = fmt.Sprint("round", i)
		if ours[i], rows, err = timeMirror(ctx, cl, api.Mirror{URL: pg.URL(), Schema: schema}); err != nil {
			return err
		}
		if plain[i], err = timeCopy(ctx, conn, schema); err != nil {
			return err
		}
	}
	slices.Sort(ours)
	slices.Sort(plain)
	took, baseline := ours[b.rounds/2], plain[b.rounds/2]
	ratio := took.Seconds() / baseline.Seconds()
	out := row{operation: opMirrorCopy, ours: formatThousands(float64(rows)) + " rows in " + formatDuration(took),
		peers: []string{"COPY: " + formatDuration(baseline)}, ratio: fmt.Sprintf("%.2f× the time", ratio)}
	b.add(atMost(out, ratio, 3, 2, func(v float64) string { return fmt.Sprintf("%g× the time of COPY", v) }))
	return b.measureMirrorLag(ctx, c.members[0].Master(), conn, schema)
}

func timeMirror(ctx context.Context, cl *client.Client, m api.Mirror) (time.Duration, int, error) {
	start := time.Now()
	s, err := cl.Mirror().Set(ctx, api.MirrorInput{Mirror: m})
	for err == nil && s.State != api.MirrorFollowing {
		time.Sleep(20 * time.Millisecond)
		if s, err = cl.Mirror().Status(ctx); s.Error != "" {
			err = errors.New(s.Error)
		}
	}
	return time.Since(start), s.RowsCopied, err
}

// timeCopy returns the time that COPY takes to load the schema's rows, as text in memory, into equal empty tables.
func timeCopy(ctx context.Context, conn *pgx.Conn, schema string) (total time.Duration, err error) {
	var tables []string
	const list = `SELECT array_agg(tablename::text) FROM pg_tables WHERE schemaname = $1 AND tablename <> '_mirror'`
	if err := conn.QueryRow(ctx, list, schema).Scan(&tables); err != nil {
		return 0, err
	}
	for _, table := range tables {
		var data bytes.Buffer
		name := pgx.Identifier{schema, table}.Sanitize()
		_, readErr := conn.PgConn().CopyTo(ctx, &data, "COPY "+name+" TO STDOUT")
		_, createErr := conn.Exec(ctx, "DROP TABLE IF EXISTS plain; CREATE TABLE plain (LIKE "+name+" INCLUDING ALL)")
		start := time.Now()
		_, err := conn.PgConn().CopyFrom(ctx, &data, "COPY plain FROM STDIN")
		if total += time.Since(start); cmp.Or(readErr, createErr, err) != nil {
			return 0, cmp.Or(readErr, createErr, err)
		}
	}
	return total, nil
}

// measureMirrorLag creates leads on a fixed schedule. The lag of each counts from its scheduled time, so it includes
// any delay of the master.
func (b *bench) measureMirrorLag(ctx context.Context, m *master.Master, conn *pgx.Conn, schema string) error {
	const lastName = 20
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	edits, start := b.edits*mirrorEditRate, time.Now()
	due := func(i int) time.Time { return start.Add(time.Duration(i) * time.Second / mirrorEditRate) }
	var lags []time.Duration
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error {
		for len(lags) < edits {
			time.Sleep(25 * time.Millisecond)
			var rows int
			if err := conn.QueryRow(ctx, "SELECT count(*) FROM "+schema+".lead").Scan(&rows); err != nil {
				return err
			}
			for len(lags) < rows {
				lags = append(lags, time.Since(due(len(lags))))
			}
		}
		return nil
	})
	for i := range edits {
		time.Sleep(time.Until(due(i)))
		g.Go(func() error {
			op := crm.Op{Kind: crm.OpCreate, Entity: catalog.Lead, Record: recordID(catalog.Lead, i+1),
				Cells: []crm.Input{{Field: lastName, Value: crm.TextValue(strconv.Itoa(i))}}}
			_, err := commit(ctx, m, crm.Request{Actor: "bench", Intent: "bench.create", Ops: []crm.Op{op}})
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	slices.Sort(lags)
	out := row{operation: opMirrorLag, ours: "p50 " + formatDuration(lags[edits/2]) + ", max " + formatDuration(lags[edits-1])}
	b.add(atMost(out, lags[edits-1], 2*time.Second, time.Second, formatDuration))
	return nil
}
