package agent

import (
	"bufio"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli/cluster"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/fscrypt"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
)

func vaultCommand(c *cli.Env) *cobra.Command {
	return cli.Grouped(&cobra.Command{Use: "vault", Short: "Keep a branch's data encrypted on its disk"}, vaultMake(c), vaultOpen(c), vaultShut(c), vaultKey(c))
}

// ofDir returns a command about the node in a directory of this machine.
func ofDir(c *cli.Env, cmd *cobra.Command, run func(cmd *cobra.Command, s config.Settings) error) *cobra.Command {
	var sf settingsFlags
	sf.registerPlace(cmd)
	cmd.Args = cli.Want()
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		s, err := settings(c, &sf, cmd.Flags())
		if err != nil {
			return err
		}
		return run(cmd, s)
	}
	return cmd
}

func vaultMake(c *cli.Env) *cobra.Command {
	return ofDir(c, &cobra.Command{
		Use: "make", Short: "Encrypt the data of a branch's node, which must be stopped",
		Long: `Encrypt the data of a branch's node, which must be stopped: either right after
tradepost join, or later. What is there already is copied into the vault, overwritten
and removed; that takes as much free space again. Whenever it is interrupted, nothing
is lost: do it again. A master has to answer.

The file system has to be able to encrypt, as ext4 is with its feature encrypt.
Masters have no vault: encrypt the whole disk there.`,
		Example: `  tradepost vault make --dir /var/lib/tradepost`,
	}, func(cmd *cobra.Command, s config.Settings) error {
		if err := server.MakeVault(cmd.Context(), s, nodeEnv(c, s)); err != nil {
			return err
		}
		return cli.PrintDone(c, "encrypted", s.Dir)
	})
}

func vaultOpen(c *cli.Env) *cobra.Command {
	return ofDir(c, &cobra.Command{
		Use: "open", Short: "Open the vault of a node that reaches no master, with a recovery key",
		Long: `Open the vault of the node in a directory. The masters are asked for its key first.
If none answers, ring head office: they make a recovery key with tradepost vault key and
read it to you. It is read from the terminal, or from standard input if that is a file
or a pipe. tradepost serve, if it waits, goes on at once.

When the line is back the vault gets another lock, which this recovery key does not open.
Run it as the user who runs the node.`,
		Example: `  tradepost vault open --dir /var/lib/tradepost`,
	}, func(cmd *cobra.Command, s config.Settings) error {
		n, lock, err := server.VaultLock(s.Dir)
		if err != nil {
			return err
		}
		err = server.AskVault(cmd.Context(), s, nodeEnv(c, s))
		if err == nil {
			return cli.PrintDone(c, "opened", s.Dir)
		}
		if crm.CodeOf(err) != crm.CodeUnavailable || c.NoInput {
			return err
		}
		c.Note("%v", err)
		c.Note("Ring head office. They make a recovery key at a master:")
		c.Note("  tradepost vault key %d --lock %s --reason \"who rings, and why\"", n, lock)
		c.Note("Type what they read to you, 8 groups of 6 digits:")
		if err := enterKey(c, s.Dir); err != nil {
			return err
		}
		return cli.PrintDone(c, "opened", s.Dir)
	})
}

// enterKey reads recovery keys until one opens the vault in dir. From a pipe it reads one.
func enterKey(c *cli.Env, dir string) error {
	lines := bufio.NewScanner(io.LimitReader(c.Stdin, 1<<16))
	for lines.Scan() {
		key, err := fscrypt.ParseKey(lines.Text())
		if err == nil {
			err = server.RecoverVault(dir, key)
		}
		if crm.CodeOf(err) != fscrypt.CodeKey || !c.StdinTTY {
			return err
		}
		c.Note("%v", err)
		c.Note("Once more:")
	}
	return &crm.Error{Code: fscrypt.CodeShut, Op: "open vault", Item: dir, Message: "no recovery key came in, so it stays shut", Err: lines.Err()}
}

func vaultShut(c *cli.Env) *cobra.Command {
	return ofDir(c, &cobra.Command{
		Use: "shut", Short: "Shut the vault of a stopped node",
		Long: `Take the key of a node's vault out of this machine's memory. A node does so itself when
it stops; this is for after tradepost vault open, or when the node was killed.`,
		Example: `  tradepost vault shut --dir /var/lib/tradepost`,
	}, func(_ *cobra.Command, s config.Settings) error {
		if err := server.ShutVault(s.Dir); err != nil {
			return err
		}
		return cli.PrintDone(c, "shut", s.Dir)
	})
}

func vaultKey(c *cli.Env) *cobra.Command {
	var lock, reason string
	cmd := &cobra.Command{
		Use: "key NODE", Short: "Make a recovery key for a branch that reaches no master",
		Long: `Make the recovery key of a branch's node at a master, for a lock that the branch shows.
It is on record that you have, and why. Be sure whom you talk to: whoever has the key and
the machine reads its data. A node that was removed gets none.`,
		Example: `  tradepost vault key 7 --lock 3735928559-1 --reason "Ana rings from Lisbon, line down since 8"`,
		Args:    cli.Want("NODE"),
	}
	cmd.Flags().StringVar(&lock, "lock", "", "the two numbers that tradepost vault open shows at the branch")
	cmd.Flags().StringVar(&reason, "reason", "", "who asks for it, and why")
	for _, name := range []string{"lock", "reason"} {
		if err := cmd.MarkFlagRequired(name); err != nil {
			panic(err)
		}
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		number, err := cluster.NodeNumber(args[0])
		if err != nil {
			return err
		}
		cl, err := c.Client()
		if err != nil {
			return err
		}
		it, err := cluster.ReplicaRecord(cmd.Context(), cl, number)
		if err != nil && crm.CodeOf(err) != crm.CodeGuard { // the master says what holds of one that was removed
			return err
		}
		key, err := cl.RecoveryKey(cmd.Context(), it.ID, lock, reason)
		if err != nil {
			return err
		}
		v := struct {
			SchemaVersion int `json:"schema_version"`
			api.Recovery
		}{cli.SchemaVersion, key}
		return c.Print(v, func(w io.Writer) { fmt.Fprintln(w, strings.ReplaceAll(key.Key, "-", " ")) })
	}
	return cmd
}
