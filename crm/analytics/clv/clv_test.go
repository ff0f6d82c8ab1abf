package clv

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"testing"

	"gonum.org/v1/gonum/stat/distuv"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/analytics"
	"github.com/tradepost-crm/tradepost/crm/analytics/purchase"
)

func add(l *purchase.Log, account, day int, total float64) {
	l.Accounts, l.Account, l.Day, l.Total = max(l.Accounts, account+1), append(l.Account, uint32(account)), append(l.Day, int32(day)), append(l.Total, total)
}

// simulate draws 1,000 days of orders with r 0.8, alpha 16, a 0.8, b 3, p 6, q 4 and gamma 15.
func simulate(customers int, seed uint64) (l purchase.Log) {
	rng := rand.New(rand.NewPCG(seed, 2))
	gamma := func(shape, rate float64) float64 { return distuv.Gamma{Alpha: shape, Beta: rate, Src: rng}.Rand() }
	for c := range customers {
		rate, leave, v := gamma(0.8, 16*7), distuv.Beta{Alpha: 0.8, Beta: 3, Src: rng}.Rand(), gamma(4, 15)
		for n, day := 0, 200*rng.Float64(); day < 1000; n, day = n+1, day+rng.ExpFloat64()/rate {
			if add(&l, c, int(day), gamma(6, v)); n > 0 && rng.Float64() < leave {
				break
			}
		}
	}
	return l
}

func TestFitRecoversParametersAndBeatsBaseline(t *testing.T) {
	log := simulate(8000, 1)
	m, err := Fit(t.Context(), Histories(log, 999))
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range [][2]float64{
		{m.Purchases.R, 0.8}, {m.Purchases.Alpha, 16}, {m.Purchases.A, 0.8}, {m.Purchases.B, 3},
		{m.Spend.P, 6}, {m.Spend.Q, 4}, {m.Spend.Gamma, 15},
	} {
		if !(math.Abs(p[0]/p[1]-1) < 0.2) {
			t.Errorf("got %v, want about %v", p[0], p[1])
		}
	}
	b, err := RunBacktest(t.Context(), log, 700, 299)
	if err != nil || !(b.Model.Purchases < b.Baseline.Purchases && b.Model.Value < b.Baseline.Value && b.Model.Risk < b.Baseline.Risk) {
		t.Errorf("back-test: %+v, %v", b, err)
	}
}

func history(repeats int, last, age int32) History {
	return History{Customer: purchase.Customer{Last: last}, Repeats: repeats, Age: age}
}

func TestPredict(t *testing.T) {
	cdnow := BGNBD{R: 0.243, Alpha: 4.414, A: 0.793, B: 2.426}
	if got, _ := cdnow.Predict(history(2, 213, 272), 273); !(math.Abs(got-1.226) < 0.001) {
		t.Errorf("the paper's example expects 1.226 purchases, got %v", got)
	}
	if _, risk := cdnow.Predict(history(0, 0, 1000), 365); risk < 0.9 {
		t.Errorf("a customer who bought once, long ago, has a risk of only %v", risk)
	}
	for _, m := range []BGNBD{cdnow, {R: 1, Alpha: 1, A: 1, B: 1}, {R: 0.2, Alpha: 1, A: 0.1, B: 0.3}, {R: 8000, Alpha: 8000, A: 1e-4, B: 8000}} {
		for _, h := range []History{history(0, 0, 0), history(1, 1, 9000), history(3000, 3000, 3000), history(3000, 3000, 9000)} {
			if n, risk := m.Predict(h, 1825); !(n >= 0 && n < 2000 && risk >= 0 && risk <= 1 && n >= 1-risk-1e-9) {
				t.Errorf("%+v, %+v: %v purchases, risk %v", m, h, n, risk)
			}
		}
	}
}

func TestHistoriesMergeDaysAndSubtractReturns(t *testing.T) {
	var l purchase.Log
	for _, o := range [][3]int{{0, 5, 10}, {0, 1, 40}, {0, 5, 50}, {0, 7, -50}, {0, 11, 99}, {1, 2, -5}} {
		add(&l, o[0], o[1], float64(o[2]))
	}
	want := History{purchase.Customer{Orders: 3, First: 1, Last: 5, Revenue: 50}, 1, 9, 30}
	if got := Histories(l, 10); len(got) != 1 || got[0] != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestFitConvergesOnSmallAndDegenerateData(t *testing.T) {
	for seed := range uint64(40) {
		if _, err := Fit(t.Context(), Histories(simulate(60, seed), 999)); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
	for _, step := range []float64{0, 7} { // subscribers, with the same price or each with their own
		var l purchase.Log
		for i := range 60 * 24 {
			if c, month := i%60, i/60; month >= c*7%23 {
				add(&l, c, month*30, 100+step*float64(c))
			}
		}
		h := Histories(l, 690)
		m, err := Fit(t.Context(), h)
		if err != nil {
			t.Fatal(err)
		}
		if p := m.Predict(h[0], 360); !(math.Abs(p.Value-1200) < 60 && p.Risk < 0.01) { // the lowest price shrinks toward the mean
			t.Errorf("%+v predicts %+v", m, p)
		}
	}
}

func TestFitErrors(t *testing.T) {
	free := simulate(100, 1)
	clear(free.Total)
	for _, h := range [][]History{nil, make([]History, 1), make([]History, 100), Histories(free, 999)} {
		if _, err := Fit(t.Context(), h); crm.CodeOf(err) != analytics.CodeInsufficientData {
			t.Errorf("%d customers: %v", len(h), err)
		}
	}
	if _, _, err := maximize(t.Context(), "test", 1, 1, func(_, _ []float64) float64 { return math.NaN() }); crm.CodeOf(err) != analytics.CodeNotConverged {
		t.Errorf("undefined likelihood: %v", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Fit(ctx, Histories(simulate(100, 1), 999)); !errors.Is(err, context.Canceled) {
		t.Errorf("canceled: %v", err)
	}
}

func BenchmarkFit(b *testing.B) {
	h := Histories(simulate(100_000, 1), 999)
	for b.Loop() {
		if _, err := Fit(b.Context(), h); err != nil {
			b.Fatal(err)
		}
	}
}
