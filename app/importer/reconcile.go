package importer

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math/big"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decimal"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/money"
	"github.com/tradepost-crm/tradepost/store"
)

// AddTo adds the results to the reconciliation of their step. It does not modify the array of to.Sums.
func (r Results) AddTo(to *api.Reconciliation) {
	to.Counts.Add(r.JobCounts)
	if len(r.sums) > 0 {
		to.Sums = r.sums.plus(to.Sums)
	}
}

// markUsed notes columns that are not mapped but whose values are kept in another way, such as by another step.
func (p *Plan) markUsed(headers ...string) { p.usedHeaders = append(p.usedHeaders, headers...) }

// droppedColumns returns the columns that have values and are neither mapped nor used otherwise.
func (p *Plan) droppedColumns() (out []api.DroppedColumn) {
	m := p.mapping
	for i, h := range m.header {
		isCondition := slices.ContainsFunc(m.skips, func(s skipRule) bool { return s.column == i })
		isUsed := isCondition || slices.Contains(p.mappedColumns, i) || slices.Contains(p.usedHeaders, h)
		if rows := p.stats.filled[i]; rows > 0 && !isUsed && !isGenerated(m.header, h) {
			out = append(out, api.DroppedColumn{Header: h, Rows: rows})
		}
	}
	return out
}

// A total is an exact sum of decimal numbers: units divided by 10 to the power of scale.
type total struct {
	units big.Int
	scale int
}

func (t *total) add(units *big.Int, scale int) {
	if scale > t.scale {
		t.units.Mul(&t.units, decimal.Pow10(scale-t.scale))
		t.scale = scale
	}
	t.units.Add(&t.units, new(big.Int).Mul(units, decimal.Pow10(t.scale-scale)))
}

// addText adds a result of format.
func (t *total) addText(s string) {
	whole, fraction, _ := strings.Cut(s, ".")
	if units, ok := new(big.Int).SetString(whole+fraction, 10); ok {
		t.add(units, len(fraction))
	}
}

func (t *total) format(scale int) string {
	return new(big.Rat).SetFrac(&t.units, decimal.Pow10(t.scale)).FloatString(scale)
}

type sumKey struct{ field, currency string }

type amountSum struct{ read, stored total }

// amountSums holds the sums of a file's amounts and of those in its records.
type amountSums map[sumKey]*amountSum

func (s amountSums) of(field, currency string) *amountSum {
	k := sumKey{field, currency}
	if s[k] == nil {
		s[k] = &amountSum{}
	}
	return s[k]
}

// plus returns s added to the earlier sums, sorted by field and currency. Equal sums have equal text.
func (s amountSums) plus(earlier []api.AmountSum) (out []api.AmountSum) {
	all := amountSums{}
	for k, sum := range s {
		to := all.of(k.field, k.currency)
		to.read.add(&sum.read.units, sum.read.scale)
		to.stored.add(&sum.stored.units, sum.stored.scale)
	}
	for _, sum := range earlier {
		to := all.of(sum.Field, sum.Currency)
		to.read.addText(sum.Read)
		to.stored.addText(sum.Stored)
	}
	for k, sum := range all {
		scale := max(sum.read.scale, sum.stored.scale)
		out = append(out, api.AmountSum{Field: k.field, Currency: k.currency, Read: sum.read.format(scale), Stored: sum.stored.format(scale)})
	}
	slices.SortFunc(out, func(a, b api.AmountSum) int {
		return cmp.Or(cmp.Compare(a.Field, b.Field), cmp.Compare(a.Currency, b.Currency))
	})
	return out
}

// A summer adds up the amounts of rows and of their records.
type summer struct {
	*Plan
	fields   []*crm.Field                 // the amounts that some row has
	parser   mapping                      // only of the amounts, and of what identifies a record
	currency string                       // of an amount for which neither the file nor a record has one
	counted  map[crm.RecordID][]crm.Value // the stored amounts of the keys that have several rows
}

func (p *Plan) newSummer() *summer {
	m := p.mapping
	s := &summer{Plan: p, parser: *m, currency: money.CompanyCurrency(m.schema), counted: map[crm.RecordID][]crm.Value{}}
	for _, t := range m.targets {
		isFilled := slices.ContainsFunc(t.columns(), func(i int) bool { return p.stats.filled[i] > 0 })
		if t.field.Money && isFilled && !slices.Contains(s.fields, t.field) {
			s.fields = append(s.fields, t.field)
		}
	}
	if _, hasFixedID := derive.FixedID(m.entity, nil); !hasFixedID {
		s.parser.constants, s.parser.targets = nil, slices.DeleteFunc(slices.Clone(m.targets), func(t target) bool {
			return !t.field.Money && t.field != m.key && t.field.Name != field.ExternalID
		})
	}
	return s
}

// parse returns the valid amounts and the key of a row, even if the row fails. It returns nil if the row does not count.
func (s *summer) parse(row fileRow) *draft {
	if len(s.fields) == 0 || row.err != nil || row.malformed != "" || s.mapping.skipPattern(row) != "" {
		return nil
	}
	d, _ := s.parser.parseValues(row, s.cellOpts) // the run has reported the errors
	_ = s.parser.setKeyAndID(d, s.cellOpts)
	return d
}

// add adds the amounts of a row, and those that stored returns. If stored is nil, the row has no record of its own, or
// leaves it as an earlier row did. A record counts once.
func (s *summer) add(to amountSums, d *draft, stored func(*crm.Field) crm.Value) {
	values, earlier := make([]crm.Value, len(s.fields)), s.counted[d.id]
	for i, f := range s.fields {
		addStored := func(v crm.Value, sign int64) {
			if !v.IsNull() {
				to.of(f.Name, cmp.Or(v.Currency(), s.currency)).stored.add(big.NewInt(sign*v.Int()), int(v.Scale()))
			}
		}
		if stored != nil {
			values[i] = stored(f)
			if addStored(values[i], 1); earlier != nil {
				addStored(earlier[i], -1)
			}
		}
		if v := d.values[f]; !v.IsNull() {
			to.of(f.Name, cmp.Or(v.Currency(), values[i].Currency(), s.currency)).read.add(big.NewInt(v.Int()), int(v.Scale()))
		}
	}
	if _, isRepeated := s.stats.repeats[d.row.line]; isRepeated && stored != nil {
		s.counted[d.id] = values
	}
}

// addPlanned adds the amounts of a row of a dry run, and those that its record would have.
func (s *summer) addPlanned(to amountSums, it *item) {
	d := s.parse(it.row)
	switch outcome := outcomeOf(it); {
	case d == nil:
	case outcome == Created || outcome == Updated:
		s.add(to, d, func(f *crm.Field) crm.Value {
			if v, ok := it.draft.values[f]; ok {
				return money.OrIn(v, it.existing.value(f).Currency())
			}
			return it.existing.value(f)
		})
	case it.existing == nil || it.draft.merged || s.counted[d.id] != nil:
		s.add(to, d, nil)
	default:
		s.add(to, d, it.existing.value)
	}
}

// A SumFunc reads a file again, and adds up its amounts and those that its records have now. Call it after the last step
// of a job, because lines change the totals of their documents. Rows that a rule skips do not count. A dry run reports
// its sums with its [Results] instead.
type SumFunc func(context.Context, Node) ([]api.AmountSum, error)

// SumsOf returns the SumFunc of a step, or nil if it has no amounts.
func SumsOf(step Step) SumFunc {
	if s, ok := step.(interface{ sumFunc() SumFunc }); ok {
		return s.sumFunc()
	}
	return nil
}

func (p *Plan) sumFunc() SumFunc {
	if len(p.newSummer().fields) == 0 {
		return nil
	}
	small := *p // it stays in memory until the job ends
	small.hierarchy = newHierarchy(p.mapping)
	return small.sums
}

func (p *Plan) sums(ctx context.Context, node Node) ([]api.AmountSum, error) {
	r, sums := p.newRunner(Run{Node: node}), amountSums{}
	t, close, err := p.open(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { _ = close() }()
	for last := false; !last; {
		var drafts []*draft
		for size := 0; len(drafts) < batchRows && size < batchBytes; {
			row, err := t.next()
			if last = errors.Is(err, io.EOF); last {
				break
			}
			if err := cmp.Or(err, ctx.Err()); err != nil {
				return nil, err
			}
			if d := r.summer.parse(row); d != nil {
				drafts, size = append(drafts, d), size+row.memoryBytes()
			}
		}
		_, err := node.Read(ctx, crm.Consistency{Level: crm.Local}, func(rd *store.Reader) error { return r.addStored(rd, sums, drafts) })
		if err != nil {
			return nil, err
		}
	}
	return sums.plus(nil), nil
}

func (r *runner) addStored(rd *store.Reader, to amountSums, drafts []*draft) error {
	for _, d := range drafts {
		if d.links != nil { // they determine the ID; see newSummer
			if err := r.resolveLinks(rd, []*item{{draft: d}}); err != nil {
				return err
			}
			if r.fillLinks(d, nil) == nil {
				d.id, _ = derive.FixedID(r.mapping.entity, d.inputs())
			}
		}
		rec, err := r.findRecord(rd, d)
		switch {
		case err != nil:
			return err
		case rec == nil || rec.Deleted || d.merged:
			r.summer.add(to, d, nil)
		default:
			r.summer.add(to, d, func(f *crm.Field) crm.Value { return rec.Value(f.ID) })
		}
	}
	return nil
}

// AddAmounts adds the amounts of a record that was read, and those of the stored one, which may be nil.
func (r *Results) AddAmounts(e *crm.Entity, read, stored *crm.Record) {
	if r.sums == nil {
		r.sums = amountSums{}
	}
	for _, f := range e.Fields {
		if !f.Money {
			continue
		}
		if v := read.Value(f.ID); !v.IsNull() {
			r.sums.of(f.Name, v.Currency()).read.add(big.NewInt(v.Int()), int(v.Scale()))
		}
		if stored == nil || stored.Deleted {
			continue
		}
		if v := stored.Value(f.ID); !v.IsNull() {
			r.sums.of(f.Name, v.Currency()).stored.add(big.NewInt(v.Int()), int(v.Scale()))
		}
	}
}
