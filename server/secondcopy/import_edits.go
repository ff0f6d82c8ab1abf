package secondcopy

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

const (
	batchSize = 64 << 10 // bytes of edits in one submission, unless a single edit is larger
	maxListed = 50       // authors or files in a report
)

var (
	errGap = &crm.Error{Code: crm.CodeGuard, Message: "head office lacks earlier changes that are not in this copy; " +
		"import an earlier copy first, or restore the latest backup; if the computer has failed, remove its node and import again"}
	errFork = &crm.Error{Code: crm.CodeGuard, Message: "head office has different changes from this branch because its " +
		"disk was rolled back or copied; keep this copy and import the branch's current one"}
)

// An edit is a mutation in a copy.
type edit struct {
	*crm.Mutation // only the header if it is redacted
	raw           []byte
	chain         crm.ChainHash // after it
	offsetMillis  int64         // how far the masters' clock was last known to be ahead of the node's
}

func (e edit) millis() int64 { return e.HLC.Millis() + e.offsetMillis }

func decodeEdit(raw []byte, offsetMillis int64) (edit, error) {
	if crm.IsRedacted(raw) {
		r, err := crm.DecodeRedacted(raw)
		return edit{r.Header(), raw, r.After, offsetMillis}, err
	}
	m, err := crm.DecodeMutation(raw)
	if err != nil {
		return edit{}, err
	}
	return edit{m, raw, crm.Chain(m.Prev, raw), offsetMillis}, nil
}

// eachEdit calls fn with the edits of a file, which must be the node's own and in order.
func eachEdit(o *opener, fn func(edit) error) error {
	last := crm.Seq(0)
	return o.each(func(data []byte) error {
		offset, n := binary.Varint(data)
		if n <= 0 || offset < -fsm.MaxMillis || offset > fsm.MaxMillis {
			return errForged
		}
		for data = data[n:]; len(data) > 0; {
			size, n := binary.Uvarint(data)
			if n <= 0 || size > uint64(min(len(data)-n, crm.MaxMutation)) {
				return errForged
			}
			e, err := decodeEdit(data[n:][:size], offset)
			if err != nil || e.Node != crm.NodeID(o.node.Node) || e.Seq <= last {
				return errForged
			}
			if err := fn(e); err != nil {
				return err
			}
			data, last = data[n:][size:], e.Seq
		}
		return nil
	})
}

// A plan says which edits of a file to submit: those after start, up to end.
type plan struct{ start, end crm.Seq }

// importEdits checks the whole file before it submits anything. The file waits on disk meanwhile, still encrypted.
func (run *importRun) importEdits(ctx context.Context, o *opener) error {
	spool, err := os.CreateTemp(run.App.Env().TempDir, "import-*")
	if err != nil {
		return blob.WriteError(err)
	}
	defer spool.Close()
	if err := os.Remove(spool.Name()); err != nil {
		return err
	}
	o.frames = frameReader{r: bufio.NewReader(io.TeeReader(o.frames.r, spool))}
	p, err := run.planEdits(o)
	if err != nil || run.report.Preview || p.end == p.start {
		return err
	}
	if r := run.report; !r.RemovedAt.IsZero() {
		const format = "An administrator imported %d edits from the second copy of node %d (%s), which had been removed. " +
			"They have the numbers %d to %d."
		run.App.RaiseAlert(CodeImported, fmt.Sprintf(format, r.Edits, r.Node, r.Site, p.start+1, p.end))
	}
	o.frames = frameReader{r: bufio.NewReader(io.NewSectionReader(spool, 0, o.frames.offset))}
	run.submitted = true
	return run.submitEdits(ctx, o, p)
}

// planEdits compares the file with the masters' history of the node, so that a wrong copy cannot freeze the node.
func (run *importRun) planEdits(o *opener) (plan, error) {
	r := &run.report
	last, hashes, err := run.Master.NodeHistory(r.Node)
	if err != nil {
		return plan{}, err
	}
	p, chain := plan{start: last, end: last}, hashes[last]
	err = eachEdit(o, func(e edit) error {
		at := time.UnixMilli(max(0, min(e.millis(), run.App.Now().UnixMilli()))).UTC()
		if e.HLC != 0 && at.After(r.NewestEdit) {
			r.NewestEdit = at
		}
		switch hash, known := hashes[e.Seq]; {
		case known && hash != e.chain, e.Seq == last+1 && e.Prev != chain:
			return errFork
		case e.Seq <= p.start:
			r.KnownEdits++
			return nil
		case e.Prev != chain && !r.RemovedAt.IsZero() && r.KnownEdits == 0 && last == p.start:
			r.Gap = true // a later backup than the restored one had the edits before the copy's first
		case e.Prev != chain:
			return errGap
		}
		last, chain = e.Seq, e.chain
		if until := cmp.Or(run.until, r.RemovedAt); r.LaterEdits > 0 || !until.IsZero() && at.After(until) {
			r.LaterEdits++
		} else {
			r.Edits, p.end = r.Edits+1, e.Seq
		}
		if e.Actor != "" && len(r.Authors) < maxListed && !slices.Contains(r.Authors, e.Actor) {
			r.Authors = append(r.Authors, e.Actor)
		}
		return nil
	})
	return p, run.tolerateDamage(err)
}

func (run *importRun) submitEdits(ctx context.Context, o *opener, p plan) error {
	batch, size := syncserver.Submission{Node: run.report.Node, OutboxEnd: p.end}, 0
	flush := func() error {
		inReview, err := run.Master.ImportEdits(ctx, batch)
		run.report.NeedReview += inReview
		batch.Mutations, size = nil, 0
		return err
	}
	err := eachEdit(o, func(e edit) error {
		if e.Seq <= p.start || e.Seq > p.end {
			return nil
		}
		follows := e.Seq == batch.FirstSeq+crm.Seq(len(batch.Mutations)) && e.offsetMillis == batch.OffsetMillis
		if !follows || size+len(e.raw) > batchSize {
			if err := flush(); err != nil {
				return err
			}
			batch.FirstSeq, batch.OffsetMillis = e.Seq, e.offsetMillis
		}
		batch.Mutations, size = append(batch.Mutations, e.raw), size+len(e.raw)
		return nil
	})
	if err != nil {
		return err
	}
	return flush()
}
