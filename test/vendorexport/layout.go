package vendorexport

import (
	"embed"
	"fmt"
	"iter"
	"strings"
)

// layouts has a file for each vendor. layouts/README.md describes their syntax and their sources.
//
//go:embed layouts/*.txt
var layouts embed.FS

// A layout describes one file of an export.
type layout struct {
	name       string
	kinds      []string
	keeps      []string
	contentDir string
	columns    []column
}

type column struct{ header, template string }

const markerTemplate = "~"

func (v *Vendor) layouts() (files []*layout) {
	text, err := layouts.ReadFile("layouts/" + v.Name + ".txt")
	if err != nil {
		panic(err) // each vendor has an embedded file
	}
	for section := range strings.SplitSeq(strings.TrimSpace(string(text)), "\n\n") {
		f := &layout{}
		for line := range strings.SplitSeq(section, "\n") {
			switch keyword, rest, _ := strings.Cut(line, " "); keyword {
			case "@file":
				f.name = rest
			case "@rows":
				f.kinds = strings.Fields(rest)
			case "@keeps":
				f.keeps = append(f.keeps, strings.Fields(rest)...)
			case "@content":
				f.contentDir = rest
			default:
				header, template, _ := strings.Cut(line, " = ")
				f.columns = append(f.columns, column{header, template})
			}
		}
		for _, label := range f.customLabels() {
			c := column{label, "{" + label + "}"}
			if v.customHeader != nil {
				c.header = v.customHeader(label)
			}
			f.columns = append(f.columns, c)
		}
		files = append(files, f)
	}
	return files
}

func (f *layout) customLabels() (labels []string) {
	for _, group := range kinds[kindIndex(f.kinds[0])].customGroups {
		for _, name := range customFields {
			labels = append(labels, group+" "+name)
		}
	}
	return labels
}

// records returns the record of each row of a file.
func (x Export) records(f *layout) iter.Seq[record] {
	return func(yield func(record) bool) {
		for _, name := range f.kinds {
			k := kinds[kindIndex(name)]
			for n := range k.fixed + k.perAccount*x.Accounts {
				if r := x.record(ref{name, n}); r != nil && !yield(r) {
					return
				}
			}
		}
	}
}

// cell fills in a column's template. The value keeps its type if the template is a single placeholder.
func (x Export) cell(r record, c column) any {
	if c.template == markerTemplate {
		return fmt.Sprintf("%s %d.", c.header, r["n"])
	}
	before, rest, found := strings.Cut(c.template, "{")
	if !found {
		return before
	}
	placeholder, after, _ := strings.Cut(rest, "}")
	value := x.evaluate(r, placeholder)
	if before == "" && after == "" {
		return value
	}
	return before + x.Vendor.text(value) + x.Vendor.text(x.cell(r, column{c.header, after}))
}

func (x Export) evaluate(r record, placeholder string) any {
	path, replacements, replace := strings.Cut(placeholder, "|")
	name, rest, follow := strings.Cut(path, ".")
	value := r[name]
	if follow {
		switch link := value.(type) {
		case ref:
			value = x.evaluate(x.record(link), rest)
		case []ref:
			value = join(link, func(r ref) string { return x.Vendor.text(x.evaluate(x.record(r), rest)) })
		}
	}
	if replace {
		text := x.expected(value)
		for replacement := range strings.SplitSeq(replacements, "|") {
			if from, to, _ := strings.Cut(replacement, "="); from == text || from == "*" {
				return to
			}
		}
	}
	return value
}
