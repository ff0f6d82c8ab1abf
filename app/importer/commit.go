package importer

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/store"
)

// Bounds of one Mutation of an import. crm.MaxMutation is never met but by a single row.
const (
	mutationRows  = 100 // or a few more, not to part the lines of an order
	mutationBytes = 40 << 10
	inFlight      = 10 // Mutations; while the node writes them others wait with their edits
)

// A step is the op that a row, or a link of rows, comes to.
type step struct {
	it    *item // nil: of a link
	made  *made
	edit  Edit
	seen  crm.Token   // of a change
	cells []crm.Input // of a creation
	seq   crm.Seq     // of its Mutation, once that is committed and while it is unconfirmed
}

func (s *step) op() crm.Op {
	op := crm.Op{Kind: crm.OpCreate, Entity: s.edit.Entity, Record: s.edit.Record, Cells: s.cells}
	if s.edit.Changes != nil {
		op.Kind, op.Seen = crm.OpPatch, s.seen
		for _, c := range s.edit.Changes {
			op.Cells = append(op.Cells, crm.Input{Field: c.Field, Value: c.Is})
		}
	}
	return op
}

// size is about how many bytes the op takes.
func (s *step) size() int {
	var room [256]byte
	n := 24
	for _, c := range s.cells {
		n += 2 + len(crm.AppendValue(room[:0], c.Value))
	}
	for _, c := range s.edit.Changes {
		n += 2 + len(crm.AppendValue(room[:0], c.Is))
	}
	return n
}

// commit makes the edits, in Mutations of bounded size that are under way at once, so
// that the node writes them together. Where it numbers the records itself they go one
// after the other, because people expect numbers in the order of the file.
func (r *runner) commit(ctx context.Context, steps []*step) error {
	if len(steps) == 0 {
		return nil
	}
	if r.Dry {
		for _, s := range steps {
			r.took(s)
		}
		return nil
	}
	var edits []Edit
	for _, s := range steps {
		if !r.Retry.hasLogged(s.edit) {
			edits = append(edits, s.edit)
		}
	}
	if err := r.log(edits); err != nil {
		return err
	}
	rows := mutationRows
	if r.Retry != nil {
		rows = 1
	}
	g, sending := errgroup.WithContext(ctx)
	g.SetLimit(inFlight)
	for _, some := range r.bundles(steps) {
		g.Go(func() error {
			for part := range slices.Chunk(some, rows) {
				if err := r.sendAll(sending, part); err != nil {
					return err
				}
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil || r.Retry == nil {
		return err
	}
	return r.confirm(ctx, steps)
}

// confirm waits for the outcomes of steps that each have a Mutation of their own.
func (r *runner) confirm(ctx context.Context, steps []*step) error {
	for _, s := range steps {
		if s.seq == 0 {
			continue
		}
		o, err := Outcome(ctx, r.Node, s.seq)
		if why := outcomeError(o); err == nil && why != nil {
			err = r.refused(ctx, s, why)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// bundles cuts the steps into what may be under way at once: those of one entity, in
// their order, that make one Mutation, or more if the node numbers their records. The
// lines of an order stay together where they can: Mutations that share a record have to
// be folded together at the branch, until the masters have decided them.
func (r *runner) bundles(steps []*step) (out [][]*step) {
	for len(steps) > 0 {
		e := r.m.schema.EntityByID(steps[0].edit.Entity)
		ordered, n, size, end := numbered(e, steps), 0, 0, 0
		for n < len(steps) && steps[n].edit.Entity == e.ID && (ordered || n < 3*mutationRows && size < mutationBytes) {
			size += steps[n].size()
			if n++; n == len(steps) || steps[n-1].parent(e) != steps[n].parent(e) {
				end = n
			}
			if !ordered && end >= mutationRows {
				break
			}
		}
		if ordered || end == 0 {
			end = n
		}
		out, steps = append(out, steps[:end]), steps[end:]
	}
	return out
}

// parent returns the record that a new one belongs to, zero if it has none.
func (s *step) parent(e *crm.Entity) crm.RecordID {
	f := e.Field(e.Parent)
	i := slices.IndexFunc(s.cells, func(c crm.Input) bool { return f != nil && e.Owned && c.Field == f.ID })
	if i < 0 {
		return s.edit.Record
	}
	return s.cells[i].Value.Link()
}

func (r *runner) log(edits []Edit) error {
	if len(edits) == 0 {
		return nil
	}
	r.logging.Lock()
	defer r.logging.Unlock()
	return r.Log(edits)
}

// numbered reports whether the node gives one of the records its number.
func numbered(e *crm.Entity, steps []*step) bool {
	return slices.ContainsFunc(e.Fields, func(f *crm.Field) bool {
		return f.Series != "" && slices.ContainsFunc(steps, func(s *step) bool {
			return s.edit.Entity == e.ID && s.edit.Changes == nil && !slices.ContainsFunc(s.cells, func(c crm.Input) bool { return c.Field == f.ID })
		})
	})
}

// sendAll sends the steps as one Mutation, or in parts if some are refused.
func (r *runner) sendAll(ctx context.Context, steps []*step) error {
	return settle(steps, func(steps []*step) error {
		req := crm.Request{Actor: r.Actor, Intent: r.m.schema.EntityByID(steps[0].edit.Entity).Name + ".import", Ops: make([]crm.Op, len(steps))}
		for i, s := range steps {
			req.Ops[i] = s.op()
		}
		seq, err := submit(ctx, r.Node, req)
		if err == nil {
			for _, s := range steps {
				s.seq = seq
				r.took(s)
			}
		}
		return err
	}, func(s *step, err error) error { return r.refused(ctx, s, err) })
}

// took records that the node has taken a step.
func (r *runner) took(s *step) {
	var seqs []crm.Seq
	if s.seq != 0 {
		seqs = []crm.Seq{s.seq}
	}
	if s.made != nil {
		s.made.err, s.made.seqs = nil, seqs
		return
	}
	s.it.fate, s.it.record, s.it.seqs = Updated, s.edit.Record, append(s.it.seqs, seqs...)
	if s.edit.Changes == nil {
		s.it.fate = Created
	}
}

// refused settles a step that was refused alone. A creation that somebody else has
// made meanwhile is looked at once more.
func (r *runner) refused(ctx context.Context, s *step, why error) error {
	if s.made != nil {
		s.made.err = why
		return nil
	}
	bad := r.m.rowError(s.it.d.row, -1, why)
	if crm.CodeOf(why) != crm.CodeExists || s.edit.Changes != nil || s.it.have != nil {
		s.it.bad = bad
		return nil
	}
	_, err := r.Node.Read(ctx, crm.Demand{Level: crm.Local}, func(rd *store.Reader) error {
		rec, err := rd.Record(s.edit.Entity, s.edit.Record)
		if rec != nil && !rec.Deleted {
			s.it.have = newCurrent(rd, rec)
		} else if rec != nil {
			bad = r.m.rowError(s.it.d.row, -1, gone(r.m.entity, rec))
		} else {
			bad = &rowError{line: bad.line, code: crm.CodeExists, of: r.keyName(), text: "a record with this key exists where you cannot see it, such as in another territory; use another key, or ask an administrator"}
		}
		return err
	})
	if err != nil {
		return err
	}
	if s.it.have == nil {
		s.it.bad = bad
		return nil
	}
	if again := r.plan(s.it); again != nil {
		return r.commit(ctx, []*step{again})
	}
	return nil
}

// ofOneRow reports whether an error says something of a row, rather than of the node
// or the way to it.
func ofOneRow(code crm.Code) bool {
	switch code {
	case "", crm.CodeUnavailable, crm.CodeTimeout, crm.CodeUnauthorized, crm.CodeNoLeader, crm.CodeStale, crm.CodeDiskFull, crm.CodeUnsynced,
		crm.CodeFenced, crm.CodeFrozen, crm.CodeRemoved, crm.CodeCorrupt, crm.CodeFormat, crm.CodeLocked, crm.CodeInternal, crm.CodeLeaseOver, crm.CodeLeaseLocked, audit.CodeUnavailable:
		return false
	}
	return true
}
