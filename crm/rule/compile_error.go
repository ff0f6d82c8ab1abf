package rule

import (
	"fmt"
	"strings"

	"cel.dev/cel-go/cel"

	"github.com/tradepost-crm/tradepost/crm"
)

// compileError converts cel-go's first issue to a user-facing error.
func compileError(issues *cel.Issues) error {
	first := issues.Errors()[0]
	item := fmt.Sprintf("%d:%d", max(first.Location.Line(), 1), max(first.Location.Column(), 0)+1)
	return &crm.Error{Code: crm.CodeInvalid, Op: parseExpressionOp, Item: item, Message: rewriteMessage(strings.TrimPrefix(first.Message, "Syntax error: "))}
}

// unexpectedTokenPrefixes are the prefixes of the parser's messages about an unexpected token.
var unexpectedTokenPrefixes = []string{"mismatched input ", "extraneous input ", "no viable alternative at input ", "token recognition error at: "}

func rewriteMessage(message string) string {
	if strings.Contains(message, "recursion") || strings.Contains(message, "depth") {
		return fmt.Sprintf("operators or parentheses are nested more than %d levels deep", maxDepth)
	}
	if rest, ok := strings.CutPrefix(message, "found no matching overload for '"); ok {
		name, types, _ := strings.Cut(rest, "' applied to '")
		return fmt.Sprintf("%s cannot be applied to %s", strings.Trim(name, "_@"), strings.TrimSuffix(types, "'"))
	}
	for _, prefix := range unexpectedTokenPrefixes {
		if rest, ok := strings.CutPrefix(message, prefix); ok {
			token, _, _ := strings.Cut(rest, " expecting ")
			return "unexpected " + strings.Replace(token, "'<EOF>'", "end of expression", 1)
		}
	}
	return message
}
