package data

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// printPlan prints the plan of an archive, and leaves no job behind.
func printPlan(ctx context.Context, c *cli.Env, cl *client.Client, spec api.ImportSpec, name string) error {
	job, err := uploadImport(ctx, c, cl, name)
	if err != nil {
		return err
	}
	plan, err := cl.PlanImport(ctx, job.ID, spec)
	if err := cmp.Or(err, cl.RemoveJob(context.WithoutCancel(ctx), job.ID)); err != nil {
		return err
	}
	return c.Print(planOutput{cli.SchemaVersion, plan}, func(w io.Writer) { writePlan(w, plan) })
}

type planOutput struct {
	SchemaVersion int `json:"schema_version"`
	api.ImportPlan
}

// confirmPlan shows the plan of an archive. On a terminal, it adds the user's answers to spec, and asks whether to
// continue. Otherwise, every question must have a given or proposed answer.
func confirmPlan(ctx context.Context, c *cli.Env, cl *client.Client, job int, spec *api.ImportSpec) error {
	out, in, asked := c.Stdout, bufio.NewScanner(c.Stdin), map[string]bool{}
	interactive := c.StdinTTY && !c.NoInput && !c.Yes
	if interactive || c.Format != cli.FormatTable {
		out = c.Stderr
	}
	for changed := true; changed; {
		plan, err := cl.PlanImport(ctx, job, *spec)
		if err != nil {
			return err
		}
		writePlan(out, plan)
		if fmt.Fprintln(out); !interactive {
			return checkAnswered(plan.Questions)
		}
		changed = false
		for _, q := range plan.Questions {
			isGiven := slices.ContainsFunc(spec.Answers, func(a string) bool { return strings.HasPrefix(a, q.ID+"=") })
			if isGiven || asked[q.ID] {
				continue
			}
			answer, err := ask(c, in, q)
			if err != nil {
				return err
			}
			if asked[q.ID] = true; answer != q.Answer {
				spec.Answers, changed = append(spec.Answers, q.ID+"="+answer), true
			}
		}
	}
	c.Note("Import these files? [y/N]")
	if !in.Scan() || !slices.Contains([]string{"y", "yes"}, strings.ToLower(strings.TrimSpace(in.Text()))) {
		return errImportCanceled
	}
	return nil
}

var errImportCanceled = cli.UsageError("", "canceled; nothing was changed")

// ask prompts until the answer is one of the choices, if there are any. An empty line accepts the proposed answer.
func ask(c *cli.Env, in *bufio.Scanner, q api.ImportQuestion) (string, error) {
	prompt := q.Text
	if q.Choices != nil {
		prompt += " (" + strings.Join(q.Choices, ", ") + ")"
	}
	if q.Answer != "" {
		prompt += " [" + q.Answer + "]"
	}
	for c.Note("%s", prompt); in.Scan(); c.Note("%s", prompt) {
		answer := cmp.Or(strings.TrimSpace(in.Text()), q.Answer)
		if answer != "" && (q.Choices == nil || slices.Contains(q.Choices, answer)) {
			return answer, nil
		}
	}
	return "", errImportCanceled
}

func checkAnswered(questions []api.ImportQuestion) error {
	var flags []string
	for _, q := range questions {
		if q.Answer == "" {
			flags = append(flags, answerFlag(q))
		}
	}
	if flags == nil {
		return nil
	}
	return cli.UsageError("", "nothing was changed, because the plan has open questions; pass %s", strings.Join(flags, " "))
}

// answerFlag returns the flag that answers a question. It is quoted for a shell, because the ID comes from the archive.
func answerFlag(q api.ImportQuestion) string {
	value := q.ID + "=" + cmp.Or(strings.Join(q.Choices, "|"), "VALUE")
	return "--answer '" + strings.ReplaceAll(value, "'", `'\''`) + "'"
}

func writePlan(w io.Writer, plan api.ImportPlan) {
	fmt.Fprintf(w, "source: %s\n", cli.Sanitize(plan.SourceSystem))
	var files, omitted, settings, refusals, questions, warnings [][]any
	for _, f := range plan.Files {
		if f.Entity == "" {
			omitted = append(omitted, []any{f.Name, f.Rows, f.Reason})
			continue
		}
		var dropped []string
		for _, column := range f.Columns {
			if len(column.Paths) == 0 {
				dropped = append(dropped, column.Header)
			}
		}
		files = append(files, []any{f.Name, f.Entity, f.Rows, abbreviate(dropped)})
	}
	for _, g := range groupSettings(plan.Settings) {
		if g.Refusal == "" {
			settings = append(settings, []any{g.Kind, g.Parent, abbreviate(g.names)})
		} else {
			refusals = append(refusals, []any{g.Kind, g.Parent, abbreviate(g.names), g.Refusal})
		}
	}
	for _, q := range plan.Questions {
		questions = append(questions, []any{q.Text, cmp.Or(q.Answer, "(required)"), answerFlag(q)})
	}
	for _, warning := range plan.Warnings {
		warnings = append(warnings, []any{warning})
	}
	writePlanSection(w, files, "file", "entity", "rows", "columns not kept")
	writePlanSection(w, omitted, "not imported", "rows", "reason")
	writePlanSection(w, settings, "to create", "in", "names")
	writePlanSection(w, refusals, "cannot create", "in", "names", "reason")
	writePlanSection(w, warnings, "warning")
	writePlanSection(w, questions, "question", "answer", "flag")
}

func writePlanSection(w io.Writer, rows [][]any, header ...string) {
	if rows == nil {
		return
	}
	g := cli.NewGrid(header...)
	g.NoTruncate = true
	for _, row := range rows {
		g.Add(row...)
	}
	fmt.Fprintln(w)
	g.Render(w)
}

// A settingGroup has the settings with the same kind, parent and refusal.
type settingGroup struct {
	api.PlannedSetting
	names []string
}

func groupSettings(settings []api.PlannedSetting) (groups []settingGroup) {
	for _, s := range settings {
		name := s.Name
		if s.Detail != "" {
			name += " (" + s.Detail + ")"
		}
		s.Name, s.Detail = "", ""
		i := slices.IndexFunc(groups, func(g settingGroup) bool { return g.PlannedSetting == s })
		if i < 0 {
			i, groups = len(groups), append(groups, settingGroup{PlannedSetting: s})
		}
		groups[i].names = append(groups[i].names, name)
	}
	return groups
}

// abbreviate lists as many names as fit on a line. The JSON output has all of them.
func abbreviate(names []string) string {
	const maxBytes = 80
	for n := 1; n < len(names); n++ {
		if len(strings.Join(names[:n+1], ", ")) > maxBytes {
			return fmt.Sprintf("%s and %d more", strings.Join(names[:n], ", "), len(names)-n)
		}
	}
	return strings.Join(names, ", ")
}
