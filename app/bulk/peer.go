package bulk

import (
	"context"
	"encoding/json"
	"fmt"
	"net"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// A request forwards a command to the holder of a job. A connection carries one request and its response, as JSON.
type request struct {
	Job     int     `json:"job"`
	Command command `json:"command"`
}

type response struct {
	Job   api.Job       `json:"job"`
	Error *api.JobError `json:"error,omitempty"`
}

// ask executes a command at another master.
func (c *cluster) ask(ctx context.Context, n crm.NodeID, req request) (api.Job, error) {
	var resp response
	conn, err := c.masters.DialJobs(ctx, n)
	if err == nil {
		defer conn.Close()
		if err = json.NewEncoder(conn).Encode(req); err == nil {
			err = json.NewDecoder(conn).Decode(&resp)
		}
	}
	if err != nil {
		return api.Job{}, &crm.Error{Code: crm.CodeUnavailable, Item: fmt.Sprint("job ", req.Job), Err: err,
			Message: fmt.Sprintf("master %d did not respond; try again when another master has taken over the job", n)}
	}
	if e := resp.Error; e != nil {
		return api.Job{}, &crm.Error{Code: e.Code, Item: e.Item, Message: e.Message}
	}
	return resp.Job, nil
}

// ServeMaster answers requests on conn until it is closed. Config.Masters must be set, and the caller must have
// authenticated the peer as a master.
func (j *Jobs) ServeMaster(ctx context.Context, conn net.Conn) {
	for requests := json.NewDecoder(conn); ; {
		var req request
		if requests.Decode(&req) != nil {
			return
		}
		job, err := j.execute(ctx, req.Job, req.Command)
		resp := response{Job: job}
		if err != nil {
			resp.Error = toJobError(err)
			resp.Error.Code = app.ErrorOf(err).Code
		}
		if json.NewEncoder(conn).Encode(resp) != nil {
			return
		}
	}
}
