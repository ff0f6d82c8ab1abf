package jobs

import (
	"bufio"
	"context"
	"encoding/gob"
	"encoding/json"
	"fmt"
	"io"
	"net"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// A request is a message to another master. Without a Command or an Update, it asks for the status of that master's copy.
type request struct {
	Job     int
	Command *command
	Update  *copyUpdate // the content of its parts follows the request
}

type response struct {
	Copy  copyStatus
	Job   []byte // after a command: an api.Job as JSON
	Error *api.JobError
}

// A peerConn carries gob-encoded requests and responses, one at a time.
type peerConn struct {
	net.Conn
	in  *bufio.Reader
	enc *gob.Encoder
	dec *gob.Decoder
}

func newPeerConn(c net.Conn) *peerConn {
	p := &peerConn{Conn: c}
	p.in = bufio.NewReader(p)
	p.enc, p.dec = gob.NewEncoder(p), gob.NewDecoder(p.in)
	return p
}

// call sends a request followed by content. The connection is unusable after an error.
func (p *peerConn) call(ctx context.Context, req request, content ...io.Reader) (resp response, err error) {
	defer context.AfterFunc(ctx, func() { p.Close() })()
	if err = p.enc.Encode(req); err == nil {
		_, err = io.Copy(p, io.MultiReader(content...))
	}
	if err == nil {
		err = p.dec.Decode(&resp)
	}
	if e := resp.Error; e != nil {
		err = &crm.Error{Code: e.Code, Item: e.Item, Message: e.Message}
	}
	return resp, err
}

// ask makes one request on a new connection.
func (c *cluster) ask(ctx context.Context, n crm.NodeID, req request) (resp response, err error) {
	conn, err := c.masters.DialJobs(ctx, n)
	if err == nil {
		defer conn.Close()
		resp, err = newPeerConn(conn).call(ctx, req)
	}
	if err != nil && resp.Error == nil {
		err = &crm.Error{Code: crm.CodeUnavailable, Item: fmt.Sprint("job ", req.Job), Message: fmt.Sprintf("master %d did not respond; try again when another master has taken over the job", n), Err: err}
	}
	return resp, err
}

// ServeMaster answers requests on conn until one fails or conn is closed. Config.Masters must be set, and the caller
// must have authenticated the peer as a master.
func (j *Jobs) ServeMaster(ctx context.Context, conn net.Conn) {
	for p := newPeerConn(conn); ; {
		var req request
		if p.dec.Decode(&req) != nil {
			return
		}
		resp, err := j.cluster.answer(ctx, req, p.in)
		if err != nil {
			resp.Error = toJobError(err)
			resp.Error.Code = app.ErrorOf(err).Code
		}
		if p.enc.Encode(resp) != nil || err != nil {
			return
		}
	}
}

func (c *cluster) answer(ctx context.Context, req request, content io.Reader) (resp response, err error) {
	if req.Command != nil {
		job, err := c.execute(ctx, req.Job, *req.Command)
		if err == nil {
			resp.Copy = c.status(req.Job)
			resp.Job, err = json.Marshal(job)
		}
		return resp, err
	}
	if req.Update != nil {
		err = c.receive(ctx, req.Job, *req.Update, content)
	}
	return response{Copy: c.status(req.Job)}, err
}
