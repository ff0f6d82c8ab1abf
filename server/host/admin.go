package host

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/webca"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/blob/s3blob"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/httpapi"
)

// maxBody limits JSON and form bodies.
const maxBody = 16 << 10

// An operation handles a request of the operator. It returns an archive or a value to send as JSON.
type operation func(*http.Request) (any, error)

// An archive is a temporary file, which is deleted after it is sent.
type archive string

// operations returns the operator's API by route pattern.
func operations(a admin) map[string]operation {
	const active, suspended, moving, moved, failed = api.OrgActive, api.OrgSuspended, api.OrgMoving, api.OrgMoved, api.OrgFailed
	return map[string]operation{
		"GET /host/v1/orgs":                     a.list,
		"POST /host/v1/orgs":                    a.create,
		"GET /host/v1/orgs/{name}":              a.get,
		"PUT /host/v1/orgs/{name}/moves/{id}":   a.moveIn,
		"PATCH /host/v1/orgs/{name}":            a.inState(edit, active, suspended, moved),
		"DELETE /host/v1/orgs/{name}":           a.inState(deleteOrg, suspended, moved, failed),
		"POST /host/v1/orgs/{name}/suspend":     a.inState(suspend, active, suspended, failed),
		"POST /host/v1/orgs/{name}/resume":      a.inState(resume, active, suspended, moving, failed),
		"POST /host/v1/orgs/{name}/invite":      a.inState(invite, active),
		"POST /host/v1/orgs/{name}/join-token":  a.inState(joinToken, active),
		"POST /host/v1/orgs/{name}/export":      a.inState(export, active, suspended, moved),
		"POST /host/v1/orgs/{name}/begin-move":  a.inState(beginMove, active, suspended, moving),
		"POST /host/v1/orgs/{name}/commit-move": a.inState(commitMove, active, moving, moved),
	}
}

// ownRoutes returns the handler of the host's own address.
func ownRoutes(h *Host) http.Handler {
	a, mux := admin{h}, http.NewServeMux()
	for pattern, op := range operations(a) {
		mux.Handle(pattern, a.authenticated(a.handler(op)))
	}
	addHealthRoutes(mux, a)
	mux.HandleFunc("GET "+webca.FilePath, func(w http.ResponseWriter, r *http.Request) {
		if err := httpapi.WebCA(webCerts{h}.ownCA).Serve(w, r); err != nil {
			sendError(w, r, err)
		}
	})
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		message := fmt.Sprintf("this server hosts organizations; use your organization's address, %s://NAME.%s",
			h.base.Scheme, h.base.Host)
		sendError(w, r, &crm.Error{Code: crm.CodeNotFound, Message: message})
	})
	if h.settings.Host.SignUp {
		addSignUpRoutes(mux, h)
	}
	return mux
}

// admin is the operator's API.
type admin struct{ host *Host }

func (a admin) authenticated(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, err := a.host.tokens.Find(r.Header.Get("Authorization")); err != nil {
			w.Header().Set("WWW-Authenticate", `Bearer realm="tradepost"`)
			sendError(w, r, &crm.Error{Code: crm.CodeUnauthorized, Message: "this request needs the token in admin.token in the host's directory"})
			return
		}
		next.ServeHTTP(w, r)
	})
}

func (a admin) handler(op operation) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		isChange := r.Method != http.MethodGet && r.Method != http.MethodHead
		if isChange { // archives take as long as they need
			conn := http.NewResponseController(w)
			_, _ = conn.SetReadDeadline(time.Time{}), conn.SetWriteDeadline(time.Time{})
		}
		out, err := op(r)
		if isChange {
			a.host.env.Logger.Info("operator request", "method", r.Method, "path", r.URL.RequestURI(), "from", r.RemoteAddr, "result", cmp.Or[any](err, "ok"))
		}
		if err != nil {
			_, _ = io.Copy(io.Discard, r.Body) // otherwise a client that is uploading sees only a closed connection
			sendError(w, r, err)
		} else if file, ok := out.(archive); ok {
			defer os.Remove(string(file))
			http.ServeFile(w, r, string(file))
		} else {
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(out) // the client may have left
		}
	}
}

// stateAdvice says what to do with an organization whose state does not allow an operation.
var stateAdvice = map[api.OrgState]string{
	api.OrgActive:    "the organization is active; run `tradepost org suspend` first",
	api.OrgSuspended: "the organization is suspended; run `tradepost org resume` first",
	api.OrgMoving:    "the organization is moving; repeat `tradepost org move out` to finish, or run `tradepost org resume` to cancel",
	api.OrgMoved:     "the organization has moved to another server; bring it back with `tradepost org move in`",
	api.OrgFailed:    "the organization has failed; fix the cause that `tradepost org list` shows, and run `tradepost org resume`",
}

// inState returns an operation that calls do while it holds the transition of an organization in one of the states. If
// do returns nil, the response is the organization.
func (a admin) inState(do func(*org, *http.Request) (any, error), states ...api.OrgState) operation {
	return func(r *http.Request) (any, error) {
		o, err := a.host.find(r.PathValue("name"))
		if err != nil {
			return nil, err
		}
		if err := o.transition.Acquire(r.Context(), 1); err != nil {
			return nil, err
		}
		defer o.transition.Release(1)
		s := o.status()
		if s.retired {
			return nil, errUnavailable
		}
		if state := s.toAPI().State; !slices.Contains(states, state) {
			return nil, &crm.Error{Code: api.CodeOrgState, Item: o.name, Message: stateAdvice[state]}
		}
		out, err := do(o, r)
		if out == nil {
			out = o.status().toAPI()
		}
		return out, err
	}
}

func decode[T any](r *http.Request) (in T, err error) {
	d := json.NewDecoder(io.LimitReader(r.Body, maxBody))
	d.DisallowUnknownFields()
	if err := d.Decode(&in); err != nil {
		return in, app.Invalid("body", "%v", err)
	}
	return in, nil
}

func (a admin) list(*http.Request) (any, error) {
	orgs := []api.Org{}
	for _, s := range a.host.statuses() {
		orgs = append(orgs, s.toAPI())
	}
	slices.SortFunc(orgs, func(a, b api.Org) int { return cmp.Compare(a.Name, b.Name) })
	return api.Items[api.Org]{Items: orgs}, nil
}

func (a admin) get(r *http.Request) (any, error) {
	name := r.PathValue("name")
	o, err := a.host.find(name)
	if err != nil {
		return nil, cmp.Or(api.ValidateOrgName(name), err)
	}
	return o.status().toAPI(), nil
}

func (a admin) create(r *http.Request) (any, error) {
	in, err := decode[api.NewOrg](r)
	if err != nil {
		return nil, err
	}
	created, err := create(r.Context(), a.host, in)
	if err == nil && in.JoinToken != "" {
		err = awaitVoter(r.Context(), a.host, in.Name)
	}
	return created, err
}

// awaitVoter waits until a master that has joined can take over from the others.
func awaitVoter(ctx context.Context, h *Host, name string) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	o, err := h.find(name)
	for voter := false; err == nil && !voter; {
		select {
		case <-ctx.Done():
			const message = "the master was added, but has not caught up yet; " +
				"check that the hosts can reach each other's Raft ports, and host.peers"
			return &crm.Error{Code: crm.CodeTimeout, Item: name, Message: message}
		case <-time.After(100 * time.Millisecond):
			err = o.use(ctx, func(in *instance) { voter = in.node.IsVoter(ctx) })
		}
	}
	return err
}

func edit(o *org, r *http.Request) (any, error) {
	change, err := decode[api.OrgChange](r)
	if err != nil {
		return nil, err
	}
	changed, err := o.status().with(change)
	if err != nil {
		return nil, err
	}
	if change.StorageMB != nil && changed.farAboveQuota() {
		usedMiB := (changed.Usage.StorageBytes + 1<<20 - 1) >> 20
		return nil, app.Invalid("storage_mb",
			"the organization uses %d MiB, so this quota would suspend it; set a quota of at least that size", usedMiB)
	}
	if err := o.save(func(r *record) { *r = changed }); err != nil {
		return nil, err
	}
	return nil, o.close() // a node reads its settings when it opens
}

// deleteOrg empties the bucket first, so that a deletion that fails there can be repeated.
func deleteOrg(o *org, r *http.Request) (any, error) {
	if err := emptyBucket(r.Context(), o); err != nil {
		return nil, err
	}
	return nil, remove(o)
}

// emptyBucket deletes o's file content from the bucket, unless another host may need it.
func emptyBucket(ctx context.Context, o *org) error {
	blobs, err := datadir.LastBlobs(o.nodeDir())
	bucket, ok := blobs.(*s3blob.Store)
	if err != nil || !ok {
		return err
	}
	if s := o.status(); s.OtherHosts || s.State == "" {
		o.log().Warn("keeping the file content; delete it once no host runs the organization", "bucket", bucket.String())
		return nil
	}
	for info, err := range bucket.List(ctx) {
		if err == nil {
			err = bucket.Delete(ctx, info.ID)
		}
		if err != nil {
			return err
		}
	}
	return bucket.RemoveMarks(ctx)
}

func suspend(o *org, _ *http.Request) (any, error) {
	if s := o.status(); s.State == "" { // saving would replace an org.json that could not be read
		return nil, s.failure
	}
	return nil, o.suspend("")
}

func resume(o *org, _ *http.Request) (any, error) {
	if o.status().State == "" {
		if err := o.load(); err != nil || o.status().State == api.OrgMoved {
			return nil, err
		}
	}
	if o.status().farAboveQuota() {
		const message = "the organization uses twice its storage quota; raise it with `tradepost org edit --storage-mb`"
		return nil, &crm.Error{Code: api.CodeOrgQuota, Item: o.name, Message: message}
	}
	if err := o.save(func(r *record) { r.State, r.Reason = api.OrgActive, "" }); err != nil {
		return nil, err
	}
	if err := o.open(); err != nil {
		message := "the organization cannot be opened: " + err.Error() +
			"; see \"Repair an organization\" in docs/operations/hosting.md"
		return nil, &crm.Error{Code: api.CodeOrgState, Item: o.name, Message: message}
	}
	return nil, nil
}

func invite(o *org, r *http.Request) (any, error) {
	if err := o.open(); err != nil {
		return nil, err
	}
	email := cmp.Or(r.URL.Query().Get("admin"), o.status().Admin)
	if email == "" {
		return nil, app.Invalid("admin", "this host does not know the organization's first admin; give an admin's email address with --admin")
	}
	return invitation(r.Context(), o, o.status().running.node, email)
}

// joinToken returns the request with which another host adds a master.
func joinToken(o *org, r *http.Request) (any, error) {
	if err := o.open(); err != nil {
		return nil, err
	}
	if err := o.save(func(r *record) { r.OtherHosts = true }); err != nil {
		return nil, err
	}
	s := o.status()
	token, err := s.running.node.MasterJoinToken(r.Context())
	return api.NewOrg{Name: o.name, JoinToken: token, OrgChange: api.OrgChange{
		Users: &s.Quota.Users, StorageMB: &s.Quota.StorageMB, RequestsPerSecond: &s.Quota.RequestsPerSecond, Jobs: &s.Quota.Jobs}}, err
}
