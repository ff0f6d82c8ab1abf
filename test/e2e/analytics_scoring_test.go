package e2e

import (
	"math"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Published logistic regressions reach an AUC of 0.84 to 0.85 on this data set. Much more would suggest leakage.
func TestAnalytics_TelcoChurn(t *testing.T) {
	file := datasetFile(t, "telco-churn/customers.csv")
	n := newCLINode(t)
	args := []string{"import", "account", file, "--map", "customerID=external_id", "--map", "customerID=name"}
	for kind, columns := range map[string]string{
		"bool":    "SeniorCitizen Partner Dependents PhoneService PaperlessBilling Churn",
		"decimal": "tenure MonthlyCharges TotalCharges",
		"choice":  "gender MultipleLines InternetService OnlineSecurity OnlineBackup DeviceProtection TechSupport StreamingTV StreamingMovies Contract PaymentMethod",
	} {
		for column := range strings.FieldsSeq(columns) {
			n.cli("schema", "field", "add", "account", strings.ToLower(column), "--kind", kind)
			args = append(args, "--map", column+"="+strings.ToLower(column))
		}
	}
	n.cli(args...)
	t.Log(n.cli("analyze", "model", "fit", "churn", "score", "entity=account", "outcome=churn == true"))
	t.Log(n.cli("analyze", "score", "--model", "churn", "--limit", "3"))

	var got struct{ Item api.Scores }
	n.cliJSON(&got, "analyze", "score", "account", "--outcome", "churn == true")
	e := got.Item.Evaluation
	if e.Records != 7043 || got.Item.Total != 7043-1869 || e.AUC < 0.83 || e.AUC > 0.86 || len(e.Calibration) != 10 {
		t.Errorf("%d open records, %+v", got.Item.Total, e)
	}
	for _, bin := range e.Calibration {
		if math.Abs(bin.Predicted-bin.Actual) > 0.06 {
			t.Errorf("poorly calibrated: %+v", bin)
		}
	}
}
