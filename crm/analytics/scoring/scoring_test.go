package scoring

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/analytics"
)

func numbers(n int, value func(row int) float64) (c Column) {
	for row := range n {
		c.Numbers = append(c.Numbers, value(row))
	}
	return c
}

func categories(n int, value func(row int) string) (c Column) {
	for row := range n {
		label := value(row)
		if !slices.Contains(c.Labels, label) {
			c.Labels = append(c.Labels, label)
		}
		c.Codes = append(c.Codes, uint32(slices.Index(c.Labels, label)))
	}
	return c
}

// sample returns one record a day. Its log-odds are the first column minus 1, plus 1.5 for a referral.
func sample(n int) Data {
	r := rand.New(rand.NewPCG(1, 2))
	signal := numbers(n, func(int) float64 { return r.NormFloat64() })
	source := categories(n, func(row int) string { return []string{"Web", "Referral"}[row%2] })
	d := Data{Columns: []Column{signal, source}}
	for row := range n {
		d.Outcomes = append(d.Outcomes, r.Float64() < logistic(d.Columns[0].Numbers[row]-1+1.5*float64(row%2)))
		d.Days, d.Rows = append(d.Days, int32(row)), append(d.Rows, row)
	}
	return d
}

func mustTrain(t *testing.T, d Data) Result {
	t.Helper()
	r, err := Train(t.Context(), d)
	if err == nil {
		_, err = json.Marshal(r) // fails for NaN
	}
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestTrain_RecoversProbabilities(t *testing.T) {
	r := mustTrain(t, sample(8000))
	s := r.Model.Scorer([]Column{{Numbers: []float64{-1, 1, 1e300, math.NaN()}}, {Codes: []uint32{0, 1, 1, 2}, Labels: []string{"REFERRAL", "Web", "unseen"}}})
	for row, logOdds := range []float64{-0.5, 0, maxDeviations - 1, -0.25} {
		if got := s.Probability(row); !(math.Abs(got-logistic(logOdds)) < 0.03) {
			t.Errorf("row %d: got %.3f, want %.3f", row, got, logistic(logOdds))
		}
	}
	if got, want := s.Effect(1, 0), logistic(-0.5)-logistic(-1.25); math.Abs(got-want) > 0.02 {
		t.Errorf("effect of a referral: got %.3f, want %.3f", got, want)
	}
	if len(r.Calibration) != 10 || slices.ContainsFunc(r.Calibration, func(b Bin) bool { return b.Records < 795 || math.Abs(b.Predicted-b.Actual) > 0.05 }) {
		t.Errorf("calibration: %v", r.Calibration)
	}
	if b := r.Backtest; b.From != 6000 || b.Records != 2000 || b.Brier > 0.85*b.Baseline {
		t.Errorf("back-test: %+v", b)
	}
}

func TestTrain_EvaluatesOnUnseenRecords(t *testing.T) {
	d, r := sample(400), rand.New(rand.NewPCG(3, 4))
	for row := 300; row < 400; row++ {
		d.Outcomes[row] = !d.Outcomes[row]
	}
	if b := mustTrain(t, d).Backtest; b.Brier < 1.3*b.Baseline {
		t.Errorf("the pattern reversed, but the back-test is %+v", b)
	}
	d.Columns, d.Days = nil, make([]int32, 400)
	for range 12 {
		d.Columns = append(d.Columns, categories(400, func(int) string { return strconv.Itoa(r.IntN(12)) }))
	}
	if got := mustTrain(t, d); got.AUC > 0.6 || got.Backtest != nil {
		t.Errorf("noise from a single day has AUC %.2f and back-test %v", got.AUC, got.Backtest)
	}
}

func TestTrain_CalibrationKeepsIdenticalRecordsTogether(t *testing.T) {
	d := sample(1000)
	d.Columns = d.Columns[1:]
	if bins := mustTrain(t, d).Calibration; len(bins) != 2 || bins[0].Records != 500 {
		t.Errorf("got %v, want one bin for each source", bins)
	}
}

func TestTrain_ScreensColumns(t *testing.T) {
	const n = 300
	d := sample(n)
	d.Columns = append(d.Columns,
		numbers(n, func(int) float64 { return 0.1 }),
		numbers(n, func(int) float64 { return math.NaN() }),
		categories(n, strconv.Itoa),
		numbers(n, func(row int) float64 { return indicator(d.Outcomes[row]) * float64(row+1) }),
		categories(n, func(row int) string { return strconv.FormatBool(!d.Outcomes[row] && row%3 == 0) }))
	r := mustTrain(t, d)
	if want := []Status{Used, Used, NoVariation, NoVariation, NoVariation, Leak, PossibleLeak}; !slices.Equal(r.Statuses, want) || len(r.Model.Inputs) != 3 {
		t.Errorf("got %v and %d inputs, want %v and 3", r.Statuses, len(r.Model.Inputs), want)
	}
}

func TestTrain_PoolsRareCategories(t *testing.T) {
	labels := strings.Fields(strings.Repeat("one-customer ", 50) + strings.Repeat("nine ", 9) + strings.Repeat("ten ", 10) + strings.Repeat("many ", 131))
	d := sample(200)
	d.Columns[1] = categories(200, func(row int) string { return labels[row] })
	d.Columns[1].Customers = [][]uint32{append(slices.Repeat([]uint32{7}, 50), make([]uint32, 150)...)}
	if got := mustTrain(t, d).Model.Inputs[1].Categories; !slices.Equal(got, []string{"many", "ten"}) {
		t.Errorf("the model names %q", got)
	}
}

func TestTrain_Errors(t *testing.T) {
	allWon, constant := sample(100), sample(100)
	allWon.Outcomes, constant.Columns = slices.Repeat([]bool{true}, 100), []Column{{Numbers: make([]float64, 100)}}
	for i, d := range []Data{{}, sample(1), sample(39), allWon, constant} {
		if _, err := Train(t.Context(), d); crm.CodeOf(err) != analytics.CodeInsufficientData {
			t.Errorf("case %d: got %v", i, err)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Train(ctx, sample(100)); !errors.Is(err, context.Canceled) {
		t.Errorf("canceled: got %v", err)
	}
}

func TestAUC_CountsTiesAsHalf(t *testing.T) {
	if got := auc([]prediction{{0.9, 1}, {0.5, 0}, {0.5, 1}, {0.1, 0}, {0.7, 0}}); got != 4.5/6 {
		t.Errorf("got %v, want 0.75", got)
	}
}
