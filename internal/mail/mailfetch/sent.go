package mailfetch

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/emersion/go-imap/v2"
)

// sentName matches the usual names of the folder of sent email.
var sentName = regexp.MustCompile(`(?i)^(inbox[./])?(sent( items| messages| mail)?|((éléments|messages) )?envoyés|` +
	`((elementos|itens) )?enviados|odoslané( položky)?|odoslaná pošta|gesendet(e elemente|e objekte)?|posta inviata)$`)

// sentRank is 2 if the server marks the folder as that of sent email (RFC 6154), 1 if it has such a name, and else 0.
func sentRank(f *imap.ListData) int {
	switch {
	case slices.Contains(f.Attrs, imap.MailboxAttrNoSelect):
	case slices.Contains(f.Attrs, imap.MailboxAttrSent):
		return 2
	case sentName.MatchString(f.Mailbox):
		return 1
	}
	return 0
}

// sentFolder returns the folder of sent email. It creates one in an account that no mail program has used yet.
func (s *Session) sentFolder() (Folder, error) {
	defer s.limit()()
	found, best := Folder{Name: "Sent", Sent: true}, 0
	list := s.client.List("", "*", nil)
	for f := list.Next(); f != nil; f = list.Next() {
		if rank := sentRank(f); rank > best {
			found.Name, best = f.Mailbox, rank
		}
	}
	if err := list.Close(); err != nil || best > 0 {
		return found, err
	}
	if err := s.client.Create(found.Name, nil).Wait(); err != nil {
		if _, openErr := s.Open(found); openErr != nil { // else another session has just created it
			return found, fmt.Errorf("the mailbox has no folder for sent email; create one named Sent: %w", err)
		}
	}
	_ = s.client.Subscribe(found.Name).Wait() // it only decides whether some mail programs list the folder
	return found, nil
}

// AddSent adds a message to the folder of sent email as read, unless one with its Message-ID is there. It can therefore
// be repeated after any error.
func (s *Session) AddSent(messageID string, sentAt time.Time, raw []byte) error {
	folder, err := s.sentFolder()
	if err != nil {
		return err
	}
	if _, err := s.Open(folder); err != nil {
		return err
	}
	defer s.limit()()
	s.conn.matched.Store(false)
	criteria := &imap.SearchCriteria{
		Since:  sentAt.AddDate(0, 0, -2), // spares the server the headers of older email, in any time zone
		Header: []imap.SearchCriteriaHeaderField{{Key: "Message-ID", Value: "<" + messageID + ">"}},
	}
	if _, err := s.client.UIDSearch(criteria, nil).Wait(); err != nil || s.conn.matched.Load() {
		return err
	}
	cmd := s.client.Append(folder.Name, int64(len(raw)), &imap.AppendOptions{Flags: []imap.Flag{imap.FlagSeen}, Time: sentAt})
	_, writeErr := cmd.Write(raw)
	closeErr := cmd.Close()
	_, err = cmd.Wait()
	return cmp.Or(err, writeErr, closeErr)
}
