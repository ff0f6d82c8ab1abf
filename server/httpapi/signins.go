package httpapi

import (
	"net/http"
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// listSignIns answers GET /api/v1/sign-ins.
func (s *Server) listSignIns(w http.ResponseWriter, r *http.Request, caller Caller) error {
	if _, err := readParams(r); err != nil {
		return err
	}
	ways, err := s.cfg.Gate.Ways(r.Context())
	if err != nil {
		return err
	}
	users := map[string]string{} // by e-mail address
	_, err = s.read(r, caller.Actor, func(rd *store.Reader) error {
		e, err := app.EntityOf(rd.Schema(), "user")
		if err != nil {
			return err
		}
		for rec, err := range rd.Scan(e) {
			if err != nil {
				return err
			}
			users[crm.FoldText(rec.Value(e.Field("email").ID).Str())] = rec.ID.String()
		}
		return nil
	})
	if err != nil {
		return err
	}
	found := map[string]*api.SignIn{}
	of := func(user string) *api.SignIn {
		if found[user] == nil {
			found[user] = &api.SignIn{User: user, Ways: []string{}}
		}
		return found[user]
	}
	for user, list := range ways {
		in := of(user)
		for _, c := range list {
			switch {
			case c.Kind == "invitation":
				in.Invited = &c.Until
			case c.Kind != "recovery" && !slices.Contains(in.Ways, c.Kind):
				in.Ways = append(in.Ways, c.Kind)
			}
		}
	}
	if s.cfg.Watch != nil {
		for actor, at := range s.cfg.Watch.Seen() {
			if user := users[crm.FoldText(actor)]; user != "" {
				of(user).Seen = &at
			}
		}
	}
	for _, x := range s.cfg.Gate.Sessions(crm.RecordID{}) {
		if in := of(x.User); !in.Now || in.Seen.Before(x.Seen) {
			in.Now, in.Seen = true, &x.Seen
		}
	}
	out := api.Items[*api.SignIn]{Items: []*api.SignIn{}}
	for _, user := range names(found) {
		out.Items = append(out.Items, found[user])
	}
	return writeJSON(w, http.StatusOK, out)
}
