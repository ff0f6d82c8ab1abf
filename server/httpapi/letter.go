package httpapi

import (
	"context"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/mail"
)

// An addressee is whom the node writes to.
type addressee struct{ email, name, language string }

// addresseeOf returns whom the record of a user or contact names.
func addresseeOf(e *crm.Entity, r *crm.Record) addressee {
	text := func(name string) string {
		if f := e.Field(name); f != nil {
			return r.Value(f.ID).Str()
		}
		return ""
	}
	return addressee{text("email"), e.TitleOf(r), text("locale")}
}

// posts returns an error if the node sends no mail.
func (s *Server) posts() error {
	if s.cfg.Mail == nil {
		return &crm.Error{Code: mail.CodeUnavailable, Op: "send mail", Message: "this node sends no mail: pass the link on yourself, or name a server in its setting mail"}
	}
	return nil
}

// post sends somebody a letter with a link to a page of this node.
func (s *Server) post(ctx context.Context, kind mail.Kind, to addressee, path string) error {
	if err := s.posts(); err != nil {
		return err
	}
	l, err := mail.Write(kind, to.email, mail.Words{Company: s.cfg.Company.Name, Name: to.name, Link: s.cfg.Address + path}, to.language)
	if err != nil {
		return err
	}
	return s.cfg.Mail.Send(ctx, l)
}
