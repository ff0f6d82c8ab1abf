package scoring

import (
	"cmp"
	"context"
	"iter"
	"math/rand/v2"
	"slices"
)

const (
	folds         = 5
	minBinRecords = 20
)

// A Bin compares the mean probability of records that have similar scores with the share that had the outcome.
type Bin struct {
	Records           int
	Predicted, Actual float64
}

// A Backtest evaluates a model of the earlier records on about the latest quarter of them. Its measure is the mean
// squared error of the probabilities (Brier, "Verification of Forecasts Expressed in Terms of Probability", 1950).
type Backtest struct {
	From, To int32 // days of the later records
	Records  int
	Brier    float64
	Baseline float64 // of giving each record the outcome rate of the earlier ones
}

type prediction struct{ probability, outcome float64 }

// predict fits a model, including the encoding of its inputs, to the train rows and applies it to the test rows.
func (d Data) predict(ctx context.Context, train, test []int) ([]prediction, error) {
	m, err := fit(ctx, d.Columns, d.Outcomes, train)
	s, out := m.Scorer(d.Columns), make([]prediction, len(test))
	for i, row := range test {
		out[i] = prediction{s.Probability(row), indicator(d.Outcomes[row])}
	}
	return out, err
}

// crossValidate uses stratified folds. It averages their AUCs, because the AUC of pooled predictions is biased (Forman
// and Scholz, "Apples-to-Apples in Cross-Validation Studies", 2010).
func (d Data) crossValidate(ctx context.Context) (meanAUC float64, _ []Bin, _ error) {
	rows := slices.Clone(d.Rows)
	rand.New(rand.NewPCG(1, 1)).Shuffle(len(rows), func(i, j int) { rows[i], rows[j] = rows[j], rows[i] })
	var ranked deciles
	for fold := range folds {
		var train, test []int
		seen := map[bool]int{}
		for _, row := range rows {
			if seen[d.Outcomes[row]]++; seen[d.Outcomes[row]]%folds == fold {
				test = append(test, row)
			} else {
				train = append(train, row)
			}
		}
		predictions, err := d.predict(ctx, train, test)
		if err != nil {
			return 0, nil, err
		}
		ranked.add(predictions)
		meanAUC += auc(predictions) / folds
	}
	return meanAUC, ranked.bins(), nil
}

// ties sorts list by probability, and yields each run of equal probabilities with its mean rank, counted from 0.5.
func ties(list []prediction) iter.Seq2[float64, []prediction] {
	slices.SortFunc(list, func(a, b prediction) int { return cmp.Compare(a.probability, b.probability) })
	return func(yield func(float64, []prediction) bool) {
		for from, to := 0, 1; to <= len(list); to++ {
			if to == len(list) || list[to].probability != list[from].probability {
				if !yield(float64(from+to)/2, list[from:to]) {
					return
				}
				from = to
			}
		}
	}
}

// auc returns the probability that a record with the outcome scores higher than one without, with ties counted as half
// (Hanley and McNeil, Radiology 143, 1982). It sorts list, which must have both outcomes.
func auc(list []prediction) float64 {
	var ranks, positives float64
	for rank, run := range ties(list) {
		for _, p := range run {
			ranks, positives = ranks+rank*p.outcome, positives+p.outcome
		}
	}
	return (ranks - positives*positives/2) / (positives * (float64(len(list)) - positives))
}

// deciles groups predictions by their rank within their fold. Ranking across folds would separate identical records,
// and give the lowest scores to the fold that has most of their successes.
type deciles [10][]prediction

func (d *deciles) add(fold []prediction) {
	for rank, run := range ties(fold) {
		i := int(rank * float64(len(d)) / float64(len(fold)))
		d[i] = append(d[i], run...)
	}
}

// bins merges adjacent deciles until each bin has minBinRecords.
func (d *deciles) bins() []Bin {
	bins, remaining := []Bin{{}}, len(slices.Concat(d[:]...))
	for _, decile := range d {
		if min(bins[len(bins)-1].Records, remaining) >= minBinRecords {
			bins = append(bins, Bin{})
		}
		b := &bins[len(bins)-1]
		for _, p := range decile {
			b.Records++
			b.Predicted += (p.probability - b.Predicted) / float64(b.Records)
			b.Actual += (p.outcome - b.Actual) / float64(b.Records)
		}
		remaining -= len(decile)
	}
	return bins
}

// backtest splits the records between two days, because the order within a day may be that of an import file.
func (d Data) backtest(ctx context.Context) (*Backtest, error) {
	rows := slices.DeleteFunc(slices.Clone(d.Rows), func(row int) bool { return d.Days[row] == NoDay })
	if len(rows) < 3*MinPerOutcome {
		return nil, nil
	}
	from := max(d.Days[rows[len(rows)-max(len(rows)/4, MinPerOutcome)]], d.Days[rows[0]]+1)
	split, _ := slices.BinarySearchFunc(rows, from, func(row int, day int32) int { return cmp.Compare(d.Days[row], day) })
	earlier, later := rows[:split], rows[split:]
	positives := d.positives(earlier)
	if min(positives, len(earlier)-positives, len(later)) < MinPerOutcome {
		return nil, nil
	}
	predictions, err := d.predict(ctx, earlier, later)
	b := &Backtest{From: d.Days[later[0]], To: d.Days[later[len(later)-1]], Records: len(later)}
	rate, n := float64(positives)/float64(len(earlier)), float64(len(later))
	for _, p := range predictions {
		b.Brier += (p.probability - p.outcome) * (p.probability - p.outcome) / n
		b.Baseline += (rate - p.outcome) * (rate - p.outcome) / n
	}
	return b, err
}
