package monitoring

import (
	"bytes"
	"cmp"
	_ "embed"
	"strconv"
	"strings"

	"gopkg.in/yaml.v3"
)

// A RuleFile is a file of Prometheus's rule_files.
type RuleFile struct {
	Groups []Group `json:"groups"`
}

// A Group is rules that are evaluated together, in their order.
type Group struct {
	Name  string `json:"name"`
	Rules []Rule `json:"rules"`
}

// A Rule records or alerts. An alert has the label severity (page, ticket or security) and the
// annotations summary, impact, description (what to do) and runbook_url.
type Rule struct {
	Record      string            `json:"record,omitempty" yaml:",omitempty"`
	Alert       string            `json:"alert,omitempty" yaml:",omitempty"`
	Expr        string            `json:"expr"`
	For         string            `json:"for,omitempty" yaml:",omitempty"`
	Labels      map[string]string `json:"labels,omitempty" yaml:",omitempty,flow"`
	Annotations map[string]string `json:"annotations,omitempty" yaml:",omitempty"`
}

// Defaults of [Options].
const (
	DefaultJob      = "tradepost"
	DefaultRunbooks = "https://github.com/tradepost-crm/tradepost/blob/main/docs/alerts.md"
)

// Options fit the rules to an installation. Empty ones have their default.
type Options struct {
	Job      string // under which Prometheus scrapes the nodes
	Runbooks string // URL of docs/alerts.md
}

//go:embed alerts.yaml
var alertsFile []byte

// Rules returns all recording and alert rules. They are for a Prometheus that scrapes one cluster.
func Rules(o Options) RuleFile {
	file := decode[RuleFile](alertsFile)
	file.Groups = append(file.Groups, objectiveRules())
	for _, g := range file.Groups {
		for i := range g.Rules {
			r := &g.Rules[i]
			r.Expr = strings.ReplaceAll(r.Expr, `job="`+DefaultJob+`"`, "job="+strconv.Quote(cmp.Or(o.Job, DefaultJob)))
			if r.Alert != "" {
				r.Annotations["runbook_url"] = cmp.Or(o.Runbooks, DefaultRunbooks) + "#" + strings.ToLower(r.Alert)
			}
		}
	}
	return file
}

// YAML returns the file as Prometheus reads it.
func (f RuleFile) YAML() []byte {
	b := bytes.NewBufferString("# Written by `tradepost metrics rules`. See docs/observe.md.\n")
	e := yaml.NewEncoder(b)
	e.SetIndent(2)
	if err := cmp.Or(e.Encode(f), e.Close()); err != nil {
		panic("monitor: texts do not encode: " + err.Error())
	}
	return b.Bytes()
}
