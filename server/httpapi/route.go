package httpapi

import (
	"cmp"
	"context"
	"net/http"
	"reflect"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
)

// A route declares one operation of the API. Request handling, access control, audit logging, metrics and
// the OpenAPI document are all derived from it.
type route struct {
	method, path     string // the path is also the route label of the metrics
	prefix           string // path prefix: portalPath or ""
	tag, id, summary string // for the OpenAPI document, which omits routes without an id
	allow            routeAudience
	audit            app.AuditPolicy
	options          routeOption
	limits           []*concurrencyLimit // set by New

	isEdit func(*exchange) bool // set if the route serves both reads and edits
	handler
}

// A routeAudience says which callers may use a route. The caller's roles then determine which records they
// may see and change.
type routeAudience int

// The zero routeAudience is not valid.
const (
	anyone            routeAudience = iota + 1 // without credentials
	staffPendingMFA                            // staff, even if the session still lacks a second factor
	staff                                      // users, service accounts and the node's operator
	staffAndCustomers                          // staff and customers; the route is also in the portal
	serviceAccounts                            // service accounts only
	admins                                     // callers with all permissions; a change or an export needs a recent sign-in
	userManagers                               // like admins, and also site managers
)

// A routeOption is a bit set of flags that modify how a route is served.
type routeOption int

const (
	created        routeOption = 1 << iota // success is 201
	mayCreate                              // success is 200, or 201 if the edit creates a record
	accepted                               // success is 202
	supportsRanges                         // supports Range requests: 206, or 416 without a problem body
	noDeadline                             // no read or write deadline
	supportsWait                           // accepts the wait and timeout parameters; app.AuditEdit implies it
	idempotent                             // supports the Idempotency-Key header; app.AuditEdit implies it
	hashesPassword                         // hashes a password, so the rate limiter charges more
	// grants access or discloses keys, so even a caller with a token must have signed in recently
	needsRecentLogin
	whileLocked  // returns no customer data, so it is served while drained or locked (see Config.CheckUnlocked)
	whileDrained // served while drained, because no other node could serve it
	// an admin route that edits customer data; unlike other admin routes, it is rejected while the node is
	// drained, to keep the outbox empty
	editsCustomerData
	// makes an existing job edit records. A drained master serves it. A drained branch does not, because it may be
	// removed at any time, and edits in its outbox would be lost.
	continuesJob
	excludedFromDemand // not counted in the request rates that the placement planner uses
	parsesUpload       // reads an import file; see concurrencyLimits
	scansEntity        // may examine every record of an entity, so it is limited like a report
	longPoll           // waits for changes, so it is limited like an event stream
	polled             // pages request it in the background, so other requests go first
	operatesMasters    // in a hosted organization, only the provider may use it
)

func (r *route) has(o routeOption) bool { return r.options&o != 0 }

// newRoute declares a route. pattern is a method and a path, separated by a space.
func newRoute(pattern, id string, allow routeAudience, audit app.AuditPolicy, h handler, summary string, options ...routeOption) route {
	r := route{id: id, summary: summary, allow: allow, audit: audit, handler: h}
	r.method, r.path, _ = strings.Cut(pattern, " ")
	for _, o := range options {
		r.options |= o
	}
	if audit == app.AuditEdit {
		r.options |= supportsWait | idempotent
	}
	return r
}

// defaultStatus returns the route's default success status. Some results override it.
func (r *route) defaultStatus() int {
	switch {
	case r.has(created):
		return http.StatusCreated
	case r.has(accepted):
		return http.StatusAccepted
	case r.outputType == reflect.TypeFor[app.None]():
		return http.StatusNoContent
	}
	return http.StatusOK
}

// auditAction returns the route's action name for the audit log, derived from the literal segments of its
// path or from its method.
func (r *route) auditAction() string {
	var words []string
	for word := range strings.SplitSeq(strings.TrimPrefix(r.path, "/api/v1/"), "/") {
		if word != "" && word[0] != '{' {
			words = append(words, word)
		}
	}
	switch {
	case len(words) == 0 && r.method == "GET" && strings.HasSuffix(r.path, "{id}"):
		words = []string{"open"}
	case len(words) == 0 && r.method == "GET":
		words = []string{"list"}
	case len(words) == 0 && r.method == "POST":
		words = []string{"create"}
	case len(words) == 0 || r.method == "DELETE":
		words = append(words, strings.ToLower(r.method))
	}
	return strings.Join(words, ".")
}

// A handler serves a route and records the types of its input and its result.
type handler struct {
	input      *binder
	outputType reflect.Type // nil: the handler writes the response itself
	mediaTypes []string     // media types of a result that is not JSON
	queryKind  string       // kind label of the query metrics; "": not measured as a query
	serve      func(*exchange) error
}

// newHandler returns a handler that calls fn with a pointer to the bound input. It sends the result unless outputType
// is nil. It is neither generic nor inlined, so that it is compiled once instead of once for each route.
//
//go:noinline
func newHandler(inputType, outputType reflect.Type, fn func(x *exchange, in any) (any, error)) handler {
	b := binderFor(inputType)
	return handler{input: b, outputType: outputType, serve: func(x *exchange) error {
		in := reflect.New(inputType)
		if err := b.bind(x, in.Elem()); err != nil {
			return err
		}
		if outputType == nil {
			_, err := fn(x, in.Interface())
			return err
		}
		start := x.server.now()
		out, err := fn(x, in.Interface())
		x.observeQuery(start, err)
		if err != nil {
			return err
		}
		return x.sendResult(out)
	}}
}

// handle returns a handler for a function that needs access to the HTTP exchange, for example for cookies.
func handle[In, Out any](fn func(*exchange, In) (Out, error)) handler {
	return newHandler(reflect.TypeFor[In](), reflect.TypeFor[Out](), func(x *exchange, in any) (any, error) {
		return fn(x, *in.(*In))
	})
}

// handleStream returns a handler for a function that writes its own response in one of the given media
// types.
func handleStream[In any](fn func(*exchange, In) error, media ...string) handler {
	return newHandler(reflect.TypeFor[In](), nil, func(x *exchange, in any) (any, error) {
		return nil, fn(x, *in.(*In))
	}).withMediaTypes(media...)
}

// handleCall returns a handler for a use case that takes an app.Call.
func handleCall[In, Out any](fn func(context.Context, *app.Call, In) (Out, error)) handler {
	return newHandler(reflect.TypeFor[In](), reflect.TypeFor[Out](), func(x *exchange, in any) (any, error) {
		return fn(x.ctx(), &x.call, *in.(*In))
	})
}

// handleRead returns a handler for a use case that runs in a single read transaction. kind is its label in
// the query metrics.
func handleRead[In, Out any](kind string, fn func(*app.Reader, In) (Out, error)) handler {
	return newHandler(reflect.TypeFor[In](), reflect.TypeFor[Out](), func(x *exchange, in any) (any, error) {
		return app.Query(x.ctx(), &x.call, func(rd *app.Reader) (any, error) { return fn(rd, *in.(*In)) })
	}).withQueryMetrics(kind)
}

// handleNoInput returns a handler for a function without input.
func handleNoInput[Out any](fn func(context.Context) (Out, error)) handler {
	return handle(func(x *exchange, _ app.None) (Out, error) { return fn(x.ctx()) })
}

// handleList is like handleNoInput, for a function that returns an unpaginated list.
func handleList[T any](fn func(context.Context) ([]T, error)) handler {
	return handleNoInput(func(ctx context.Context) (out api.Items[T], err error) {
		out.Items, err = fn(ctx)
		return out, err
	})
}

// handleNoResult returns a handler for a function without a result.
func handleNoResult[In any](fn func(*exchange, In) error) handler {
	return handle(func(x *exchange, in In) (app.None, error) { return app.None{}, fn(x, in) })
}

func (h handler) withQueryMetrics(kind string) handler {
	h.queryKind = kind
	return h
}

// withMediaTypes declares the media types of an app.File result.
func (h handler) withMediaTypes(media ...string) handler {
	h.mediaTypes = media
	return h
}

// onlyIf makes the handler return not_found unless this node supports the operation. supportedBy describes
// the nodes that do.
func (h handler) onlyIf(supported bool, operation, supportedBy string) handler {
	if !supported {
		h.serve = func(*exchange) error { return app.NotSupported(operation, supportedBy) }
	}
	return h
}

// entityBySegment maps a path segment to its entity, for the segments that differ from the entity's name.
var entityBySegment = map[string]string{
	"calls":       "activity",
	"emails":      "activity",
	"reviews":     "review",
	"dashboards":  "dashboard",
	"credentials": "credential",
	"tokens":      "join_token",
	"break-glass": "break_glass",
	"sessions":    "session",
}

// recordEntity returns the entity of the record that the path's {id} refers to. It returns "" if the path has
// no {id}, or if the entity is itself a path parameter.
func (r *route) recordEntity() string {
	segments := strings.Split(r.path, "/")
	i := slices.Index(segments, "{id}")
	if i < 1 || segments[i-1] == "{entity}" {
		return ""
	}
	return cmp.Or(entityBySegment[segments[i-1]], segments[i-1])
}
