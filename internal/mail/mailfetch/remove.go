package mailfetch

import (
	"errors"
	"slices"
	"strings"

	"github.com/emersion/go-imap/v2"
)

// capGmail marks a server whose folders are labels. A message stays in All Mail unless it is expunged from the trash.
const capGmail imap.Cap = "X-GM-EXT-1"

// RemovalFolders returns the folders through which a sent message passes when it is deleted for good: that of sent email,
// and then the trash, if the server can move messages. It returns none if there is no folder of sent email.
func (s *Session) RemovalFolders() ([]Folder, error) {
	defer s.limit()()
	sent, trash, best := "", "", 0
	list := s.client.List("", "*", nil)
	for f := list.Next(); f != nil; f = list.Next() {
		switch rank := sentRank(f); {
		case len(f.Mailbox) > 255:
		case rank > best:
			sent, best = f.Mailbox, rank
		case slices.Contains(f.Attrs, imap.MailboxAttrTrash), trash == "" && strings.EqualFold(f.Mailbox, "Trash"):
			trash = f.Mailbox
		}
	}
	switch err := list.Close(); {
	case err != nil:
		return nil, err
	case (sent == "" || trash == "") && s.client.Caps().Has(capGmail):
		return nil, errors.New("a folder is hidden; in Gmail's settings, show the labels Sent and Trash in IMAP")
	case sent == "":
		return nil, nil
	case trash == "" || !s.client.Caps().Has(imap.CapMove):
		return []Folder{{Name: sent, Sent: true}}, nil
	}
	return []Folder{{Name: sent, Sent: true}, {Name: trash}}, nil
}

// Remove moves a message from the first of the folders to the second, or deletes it if there is only one. folders is
// the result of RemovalFolders, or its end. It changes no other message, and leaves the first folder open.
func (s *Session) Remove(folders []Folder, uidValidity, uid uint32) error {
	defer s.limit()()
	uids := imap.UIDSetNum(imap.UID(uid))
	switch data, err := s.client.Select(folders[0].Name, nil).Wait(); {
	case err != nil:
		return err
	case data.UIDValidity != uidValidity:
		return errors.New("the IMAP server has renumbered the messages")
	case len(folders) > 1 && s.client.Caps().Has(imap.CapMove):
		_, err := s.client.Move(uids, folders[1].Name).Wait()
		return err
	case !s.client.Caps().Has(imap.CapUIDPlus): // a plain EXPUNGE also deletes what a user has marked
		return errors.New("the IMAP server cannot delete a single message; enable its extension UIDPLUS")
	}
	deleted := &imap.StoreFlags{Op: imap.StoreFlagsAdd, Silent: true, Flags: []imap.Flag{imap.FlagDeleted}}
	if err := s.client.Store(uids, deleted, nil).Close(); err != nil {
		return err
	}
	return s.client.UIDExpunge(uids).Close()
}
