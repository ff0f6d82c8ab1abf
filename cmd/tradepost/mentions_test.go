package main

import (
	"errors"
	"fmt"
	"go/scanner"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

var (
	// The command lines in a text: in quotes, where they can span lines, and after a word that introduces one.
	quotedCommand     = regexp.MustCompile("[`\"“](?:sudo |\\./)?tradepost\\s+([a-z][^`\"”]*)")
	introducedCommand = regexp.MustCompile(`(?:\b[Rr]uns?|\bwith|\b[Ss]ee|\b[Uu]se|:) (?:sudo )?tradepost ([a-z].*)`)
	// shortCommand matches inline code that may be a command without the name of the binary.
	shortCommand = regexp.MustCompile("`([a-z]+ [a-z-][^`\n]*)`")
	endOfCommand = regexp.MustCompile(`[;()|"]|[.,:](\s|$)|&&| # |tradepost `)
	// notCommand matches the labels of hashes and certificates.
	notCommand  = regexp.MustCompile(`^(\w+ v\d|cluster $)`)
	commandWord = regexp.MustCompile(`^[a-z][a-z-]*$`)
	longFlag    = regexp.MustCompile(`\s--([a-z][a-z0-9-]*)`)
)

// TestMentionedCommands checks that the commands in messages, comments, docs, alerts and the web app exist, with their
// flags. It does not validate arguments.
func TestMentionedCommands(t *testing.T) {
	t.Parallel()
	root, count := commandTree(), 0
	root.InitDefaultCompletionCmd()
	must(t, filepath.WalkDir("../..", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		hidden := len(d.Name()) > 2 && strings.HasPrefix(d.Name(), ".")
		if d.IsDir() && (hidden || slices.Contains([]string{"testdata", "node_modules", "dist"}, d.Name())) {
			return fs.SkipDir
		}
		for _, line := range mentionsIn(t, root, filepath.ToSlash(path)) {
			count++
			if err := checkMention(root, line); err != nil && !notCommand.MatchString(line) {
				t.Errorf("%s: tradepost %s: %v", path, line, err)
			}
		}
		return nil
	}))
	if count < 300 {
		t.Errorf("only %d commands are mentioned", count)
	}
}

func TestCheckMention(t *testing.T) {
	t.Parallel()
	root := commandTree()
	for line, valid := range map[string]bool{
		"record list account --all": true, "job": true, "report account": true, "job list. Then pass --other": true,
		"recall": false, "job revert 7": false, "record list account --every": false,
	} {
		if err := checkMention(root, line); (err == nil) != valid {
			t.Errorf("%s: got %v, want valid = %t", line, err, valid)
		}
	}
}

// mentionsIn returns the command lines that a file mentions, without the name of the binary.
func mentionsIn(t *testing.T, root *cobra.Command, path string) (lines []string) {
	ext := filepath.Ext(path)
	isText := slices.Contains(strings.Fields(".go .md .ts .tsx .json .yaml .yml .txt .html"), ext)
	if !isText || strings.HasSuffix(path, "_test.go") || strings.HasSuffix(path, ".test.ts") {
		return nil
	}
	content := string(readFile(t, path))
	if ext == ".md" && !strings.Contains(path, "/internals/") { // these name formats and replaced commands
		for _, m := range shortCommand.FindAllStringSubmatch(content, -1) {
			if cmd, _, _ := root.Find(strings.Fields(m[1])[:1]); cmd != root {
				lines = append(lines, m[1])
			}
		}
	}
	if !strings.Contains(strings.ReplaceAll(content, "tradepost-crm/tradepost", ""), "tradepost") {
		return lines
	}
	texts := []string{content}
	if ext == ".go" {
		texts = goTexts(t, content)
	}
	for _, text := range texts {
		for _, pattern := range []*regexp.Regexp{quotedCommand, introducedCommand} {
			for _, m := range pattern.FindAllStringSubmatch(text, -1) {
				lines = append(lines, m[1])
			}
		}
	}
	return lines
}

// goTexts returns the comments and the values of the string literals in Go source code.
func goTexts(t *testing.T, source string) (texts []string) {
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile("", -1, len(source)), []byte(source), nil, scanner.ScanComments)
	for {
		switch _, kind, literal := s.Scan(); kind {
		case token.EOF:
			return texts
		case token.COMMENT:
			texts = append(texts, literal)
		case token.STRING:
			value, err := strconv.Unquote(literal)
			must(t, err)
			texts = append(texts, value)
		default:
		}
	}
}

// checkMention returns an error unless line starts with a command that has the flags that follow it.
func checkMention(root *cobra.Command, line string) error {
	line = endOfCommand.Split(line, 2)[0]
	cmd, rest, err := root.Find(strings.Fields(strings.TrimPrefix(line, "help ")))
	if err != nil {
		return err
	}
	if len(rest) > 0 && cli.IsGroup(cmd) && commandWord.MatchString(rest[0]) {
		return errors.New("no such command")
	}
	for _, m := range longFlag.FindAllStringSubmatch(line, -1) {
		if m[1] != "help" && cmd.Flag(m[1]) == nil {
			return fmt.Errorf("no flag --%s", m[1])
		}
	}
	return nil
}
