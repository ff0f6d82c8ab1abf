package app

import (
	"context"
	"errors"
	"regexp"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// keyHolder matches the entity and the ID at the end of a duplicate key error.
var keyHolder = regexp.MustCompile(` is taken by (\w+) ([0-9a-f-]{36})$`)

// nameKeyHolder replaces the ID in a duplicate key error with the record's title, unless that only repeats the key. The
// decision cannot do this, because the title may have fields that are hidden from the caller.
func nameKeyHolder(ctx context.Context, a *App, c Caller, cause error) error {
	named := ErrorOf(cause)
	m := keyHolder.FindStringSubmatch(named.Message)
	if named.Code != crm.CodeDuplicateKey || m == nil {
		return cause
	}
	var title string
	_, err := a.Read(ctx, c, Local, func(rd *store.Reader) error {
		id, err := crm.ParseRecordID(m[2])
		if e := rd.Schema().Entity(m[1]); e != nil && err == nil {
			title, err = rd.Title(e.ID, id)
		}
		return err
	})
	quoted := strconv.Quote(crm.Clip(title))
	if err != nil || title == "" || strings.Contains(named.Message, quoted) {
		return cause // the ID identifies the record too
	}
	named.Message = strings.TrimSuffix(named.Message, m[2]) + quoted
	if rejection, ok := errors.AsType[*Rejection](cause); ok {
		rejection.Outcome.Message = named.Message
		return rejection
	}
	return &named
}
