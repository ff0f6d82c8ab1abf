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
	plan, err := cl.Imports().Plan(ctx, job.ID, spec)
	if err := cmp.Or(err, cl.Jobs().Remove(context.WithoutCancel(ctx), job.ID)); err != nil {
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
	out, in := c.Stdout, bufio.NewScanner(c.Stdin)
	interactive := c.StdinTTY && !c.NoInput && !c.Yes
	if interactive || c.Format != cli.FormatTable {
		out = c.Stderr
	}
	for {
		plan, err := cl.Imports().Plan(ctx, job, *spec)
		if err != nil {
			return err
		}
		writePlan(out, plan)
		fmt.Fprintln(out)
		toAsk := slices.DeleteFunc(slices.Clone(plan.Questions), func(q api.ImportQuestion) bool { return q.Answer != "" })
		if !interactive {
			return openQuestionsError(toAsk)
		}
		if len(toAsk) == 0 {
			if change, err := askToStart(c, in, len(plan.Questions) > 0); !change {
				return err
			}
			toAsk = plan.Questions
		}
		for _, q := range toAsk {
			answer, err := ask(c, in, q)
			if err != nil {
				return err
			}
			if answer != q.Answer {
				isEarlier := func(a string) bool { return strings.HasPrefix(a, q.ID+"=") }
				spec.Answers = append(slices.DeleteFunc(spec.Answers, isEarlier), q.ID+"="+answer)
			}
		}
	}
}

// askToStart reports whether the user wants to change the answers first. It returns an error if they decline.
func askToStart(c *cli.Env, in *bufio.Scanner, hasAnswers bool) (change bool, err error) {
	if hasAnswers {
		c.Note("Import these files? Enter c to change the answers. [y/N/c]")
	} else {
		c.Note("Import these files? [y/N]")
	}
	in.Scan()
	switch strings.ToLower(strings.TrimSpace(in.Text())) {
	case "y", "yes":
		return false, nil
	case "c":
		return true, nil
	}
	return false, errImportCanceled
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

func openQuestionsError(questions []api.ImportQuestion) error {
	var flags []string
	for _, q := range questions {
		flags = append(flags, answerFlag(q))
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
	var files, omitted [][]any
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
	writePlanSection(w, files, "file", "entity", "rows", "columns not kept")
	writePlanSection(w, omitted, "not imported", "rows", "reason")
	for _, g := range groupSettings(plan.Settings) {
		writeWrappedList(w, g.heading(), g.names)
	}
	for _, warning := range plan.Warnings {
		fmt.Fprintf(w, "\nwarning: %s\n", cli.Sanitize(warning))
	}
	if len(plan.Questions) > 0 {
		fmt.Fprintln(w, "\nquestions:")
	}
	for _, q := range plan.Questions {
		answer := cmp.Or(q.Answer, "no answer yet") + " (" + answerFlag(q) + ")"
		fmt.Fprintf(w, "  %s\n    %s\n", cli.Sanitize(q.Text), cli.Sanitize(answer))
	}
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

func (g settingGroup) heading() string {
	kinds := strings.Replace(g.Kind+"s", "entitys", "entities", 1)
	if g.Parent != "" {
		kinds += " of " + g.Parent
	}
	if g.Refusal != "" {
		return kinds + " that are not created (" + g.Refusal + ")"
	}
	return "new " + kinds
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
	const maxBytes = 50
	for n := 1; n < len(names); n++ {
		if len(strings.Join(names[:n+1], ", ")) > maxBytes {
			return fmt.Sprintf("%s and %d more", strings.Join(names[:n], ", "), len(names)-n)
		}
	}
	return strings.Join(names, ", ")
}
