package client

import (
	"context"
	"encoding/json"
	"net/url"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// Wait is how long an edit waits for the masters' decision. 0 does not wait.
type Wait time.Duration

func (w Wait) query() url.Values {
	if w == 0 {
		return nil
	}
	return url.Values{"wait": {"committed"}, "timeout": {time.Duration(w).String()}}
}

// An EditResult is the response to an edit of one record.
type EditResult struct {
	api.WriteResult
	Item         *api.Record      // nil if the record is deleted or not held by the node
	SessionToken crm.SessionToken // a session read with this token sees the edit
}

func (c *Client) edit(ctx context.Context, q request) (EditResult, error) {
	var out EditResult
	q.anyNode, q.idempotent = true, true
	h, err := c.do(ctx, q, &out.WriteResult)
	if err != nil {
		return out, err
	}
	out.SessionToken = parseFreshness(h).SessionToken
	if len(out.Record) > 0 && string(out.Record) != "null" {
		out.Item = &api.Record{}
		err = json.Unmarshal(out.Record, out.Item)
	}
	return out, err
}

// A MutationResult is the response to an edit of several records.
type MutationResult struct {
	api.WriteResult
	Items        []*api.Record    // the mutation's records in order; nil for those that are deleted or not held by the node
	SessionToken crm.SessionToken // a session read with this token sees the edit
}

func (c *Client) sendMutation(ctx context.Context, q request) (MutationResult, error) {
	var out MutationResult
	q.anyNode, q.idempotent = true, true
	h, err := c.do(ctx, q, &out.WriteResult)
	if err != nil {
		return out, err
	}
	out.SessionToken = parseFreshness(h).SessionToken
	for _, raw := range out.Records {
		var rec *api.Record
		if err := json.Unmarshal(raw, &rec); err != nil {
			return out, err
		}
		out.Items = append(out.Items, rec)
	}
	return out, nil
}
