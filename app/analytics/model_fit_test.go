package analytics

import (
	"crypto/rand"
	"encoding/json"
	"math"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

func TestFit_RefusesLargeAndNonFiniteParameters(t *testing.T) {
	noise := make([]byte, crm.MaxModelParameters)
	rand.Read(noise)
	if _, err := (Fit{Parameters: noise}).encodeParameters(); crm.CodeOf(err) != crm.CodeTooLarge {
		t.Errorf("got %v, want too_large", err)
	}
	for _, fit := range []Fit{{Parameters: math.NaN()}, {Backtest: &api.Backtest{Model: math.Inf(1)}}} {
		if _, err := fit.encodeParameters(); err == nil {
			t.Errorf("%+v was accepted", fit)
		}
	}
}

func TestFitHistory_KeepsTheNewestWithinLimits(t *testing.T) {
	for note, want := range map[string]int{"": maxFitsKept, strings.Repeat("x", crm.MaxModelHistory/4): 3} {
		var fits, kept []api.ModelFit
		for age := range 100 {
			fits = append(fits, api.ModelFit{Records: age, Note: note})
		}
		if err := json.Unmarshal([]byte(encodeFitHistory(fits).Str()), &kept); err != nil || len(kept) != want || kept[0].Records != 0 {
			t.Errorf("kept %d fits, %v; want the newest %d", len(kept), err, want)
		}
	}
}
