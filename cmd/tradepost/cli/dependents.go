package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// DescribeDependent returns a phrase such as `workflow "assign-leads"`.
func DescribeDependent(d api.Dependent) string {
	if d.Records > 0 {
		return fmt.Sprintf("%s (field %s)", FormatCount(d.Records, d.Entity+" record"), d.Name)
	}
	return fmt.Sprintf("%s %q", strings.ToLower(d.Label), d.Name)
}

// NoteDependents writes one line for each dependent to standard error.
func NoteDependents(c *Env, dependents []api.Dependent) {
	for _, d := range dependents {
		target := "the " + d.Uses.Entity
		if d.Uses.Field != "" {
			target = d.Uses.Entity + "." + d.Uses.Field
		}
		if d.Uses.Option != "" {
			target = fmt.Sprintf("the option %q of %s", d.Uses.Option, target)
		}
		c.Note("%s is used by %s", target, DescribeDependent(d))
	}
}

// NoteRecordDependents shows an administrator what uses a record that all branches share, such as a queue or a user.
// A failure is only a warning, because it must not keep anyone from locking a user out.
func NoteRecordDependents(ctx context.Context, c *Env, cl *client.Client, entity, id string) {
	var dependents []api.Dependent
	schema, err := cl.Schema().Get(ctx)
	if err == nil {
		if e := schema.Entity(entity); e != nil && e.Home == crm.HomeShared && !e.ID.IsSystem() {
			dependents, err = cl.Schema().Dependents(ctx, api.DependencyTarget{Entity: entity, Record: id})
		}
	}
	if err != nil && crm.CodeOf(err) != crm.CodeForbidden {
		c.Note("warning: cannot list what uses the %s: %v", entity, err)
	}
	NoteDependents(c, dependents)
}
