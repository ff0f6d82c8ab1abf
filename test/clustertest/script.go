package clustertest

import (
	"context"
	"fmt"
	"strings"
)

// A step is one command of a script.
type step struct {
	line  int      // 1-based line number
	text  string   // as written, with the comments and blank lines before it
	words []string // without quotes
}

// parse parses a script. It drops output lines, which Run regenerates.
func parse(script string) ([]step, error) {
	var steps []step
	var stepText strings.Builder
	for i, line := range strings.Split(strings.TrimRight(script, "\n"), "\n") {
		trimmed := strings.TrimSpace(line)
		if strings.HasPrefix(trimmed, "|") {
			continue
		}
		stepText.WriteString(line + "\n")
		if trimmed == "" || strings.HasPrefix(trimmed, "#") {
			continue
		}
		words, err := splitWords(trimmed)
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", i+1, err)
		}
		steps = append(steps, step{line: i + 1, text: stepText.String(), words: words})
		stepText.Reset()
	}
	return steps, nil
}

// splitWords splits a command at spaces outside double quotes.
func splitWords(line string) ([]string, error) {
	var words []string
	var word strings.Builder
	quoted, started := false, false
	for _, r := range line {
		switch {
		case r == '"':
			quoted, started = !quoted, true
		case r == ' ' && !quoted:
			if started {
				words = append(words, word.String())
			}
			word.Reset()
			started = false
		default:
			word.WriteRune(r)
			started = true
		}
	}
	if quoted {
		return nil, fmt.Errorf("unterminated quote in %q", line)
	}
	if started {
		words = append(words, word.String())
	}
	return words, nil
}

// Run runs a script, with the node directories in dir, and returns the script with its actual output. It
// returns an error if the script is invalid or the cluster cannot be stopped. Errors from commands are
// part of the output.
func Run(ctx context.Context, script, dir string, seed uint64) (transcript string, err error) {
	steps, err := parse(script)
	if err != nil {
		return "", err
	}
	env := newScriptEnv(dir, seed)
	defer func() {
		if closeErr := env.close(); err == nil {
			err = closeErr
		}
	}()
	var out strings.Builder
	for _, s := range steps {
		out.WriteString(s.text)
		c, ok := Commands[s.words[0]]
		if !ok {
			return out.String(), fmt.Errorf("line %d: unknown command %q", s.line, s.words[0])
		}
		if len(s.words)-1 < c.minArgs {
			return out.String(), fmt.Errorf("line %d: want %s %s", s.line, s.words[0], c.Usage)
		}
		if env.cluster == nil && s.words[0] != "cluster" {
			return out.String(), fmt.Errorf("line %d: there is no cluster yet", s.line)
		}
		env.output.Reset()
		err := c.run(env, ctx, s.words[1:])
		if env.cluster == nil {
			return out.String(), fmt.Errorf("line %d: %w", s.line, err)
		}
		if err != nil {
			env.printf("error %s", env.formatError(err))
		}
		if err := env.nodeFailure(); err != nil {
			return out.String(), fmt.Errorf("line %d: %w", s.line, err)
		}
		for line := range strings.Lines(env.output.String()) {
			out.WriteString("| " + line)
		}
	}
	return out.String(), nil
}
