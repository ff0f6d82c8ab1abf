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
	"github.com/tradepost-crm/tradepost/internal/platform"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/diskcrypt"
)

func encryptionCommand(c *cli.Env) *cobra.Command {
	group := &cobra.Command{Use: "encryption", Short: "Manage disk encryption on replicas"}
	return cli.CommandGroup(group, encryptionEnable(c), encryptionUnlock(c), encryptionLock(c), encryptionUnlockKey(c))
}

// localNodeCommand sets up cmd to take no arguments and call run with the settings of a local node.
func localNodeCommand(c *cli.Env, cmd *cobra.Command, run func(cmd *cobra.Command, s config.Settings) error) *cobra.Command {
	var sf settingsFlags
	sf.registerConfigAndDir(cmd)
	cmd.Args = cli.WantArgs()
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		s, err := loadUsableSettings(c, &sf, cmd.Flags())
		if err == nil && datadir.HasNode(s.Dir) {
			err = platform.BecomeOwner(s.Dir) // the kernel ties a disk key to the user who added it
		}
		if err != nil {
			return err
		}
		return run(cmd, s)
	}
	return cmd
}

func encryptionEnable(c *cli.Env) *cobra.Command {
	return localNodeCommand(c, &cobra.Command{
		Use:   "enable",
		Short: "Enable disk encryption on a stopped replica",
		Long: `Encrypt the data directory of a stopped replica, right after "tradepost join" or at any
later time. A master must be reachable. Existing data is copied to an encrypted
directory, then overwritten and deleted, so you need free space equal to its size. If
the command is interrupted, no data is lost; run it again.

The file system must support encryption, such as ext4 with the encrypt feature. This
command does not support masters; use full-disk encryption for them.`,
		Example: `  tradepost node encryption enable --dir /var/lib/tradepost`,
	}, func(cmd *cobra.Command, s config.Settings) error {
		if err := diskcrypt.Enable(cmd.Context(), s, nodeEnv(c, s)); err != nil {
			return err
		}
		return cli.PrintDone(c, "encrypted", s.Dir)
	})
}

func encryptionUnlock(c *cli.Env) *cobra.Command {
	return localNodeCommand(c, &cobra.Command{
		Use:   "unlock",
		Short: "Unlock a replica's data, using an unlock key if offline",
		Long: `Unlock the encrypted data directory of a local replica. Run this command with sudo,
or as the user that runs the node.

The command first requests the key from the masters. If none responds, ask an admin to
run "tradepost node encryption unlock-key" and read you the result. Enter the key at
the prompt, or provide it on standard input. If "tradepost serve" is waiting for the
key, it continues immediately.

The unlock key stops working once the replica is back online or is unlocked in the browser.`,
		Example: `  tradepost node encryption unlock --dir /var/lib/tradepost`,
	}, func(cmd *cobra.Command, s config.Settings) error {
		n, lock, err := diskcrypt.UnlockKeyID(s.Dir)
		if err != nil {
			return err
		}
		err = diskcrypt.Unlock(cmd.Context(), s, nodeEnv(c, s))
		if err == nil {
			return cli.PrintDone(c, "unlocked", s.Dir)
		}
		if crm.CodeOf(err) != crm.CodeUnavailable || c.NoInput {
			return err
		}
		c.Note("%v", err)
		c.Note("Ask an admin to generate an unlock key on a master:")
		c.Note("  tradepost node encryption unlock-key %d --lock %s --reason \"REASON\"", n, lock)
		c.Note("Enter the unlock key (8 groups of 6 digits):")
		if err := promptForUnlockKey(c, s.Dir); err != nil {
			return err
		}
		return cli.PrintDone(c, "unlocked", s.Dir)
	})
}

// promptForUnlockKey prompts for unlock keys until one unlocks dir. If standard input is not a
// terminal, it tries only one.
func promptForUnlockKey(c *cli.Env, dir string) error {
	lines := bufio.NewScanner(io.LimitReader(c.Stdin, 1<<16))
	for lines.Scan() {
		key, err := fscrypt.ParseKey(lines.Text())
		if err == nil {
			err = diskcrypt.UnlockWithKey(dir, key)
		}
		if crm.CodeOf(err) != fscrypt.CodeInvalidKey || !c.StdinTTY {
			return err
		}
		c.Note("%v", err)
		c.Note("Try again:")
	}
	const message = "no unlock key was entered, so the directory is still locked"
	return &crm.Error{Code: fscrypt.CodeLocked, Op: "unlock data directory", Item: dir, Message: message, Err: lines.Err()}
}

func encryptionLock(c *cli.Env) *cobra.Command {
	return localNodeCommand(c, &cobra.Command{
		Use:   "lock",
		Short: "Lock the encrypted data of a stopped replica",
		Long: `Remove a replica's disk encryption key from this machine's memory. A node does this
automatically when it stops. Use this command after "tradepost node encryption unlock",
or if the node was killed.`,
		Example: `  tradepost node encryption lock --dir /var/lib/tradepost`,
	}, func(_ *cobra.Command, s config.Settings) error {
		if err := diskcrypt.Lock(s.Dir); err != nil {
			return err
		}
		return cli.PrintDone(c, "locked", s.Dir)
	})
}

func encryptionUnlockKey(c *cli.Env) *cobra.Command {
	var lock, reason string
	cmd := &cobra.Command{
		Use:   "unlock-key NODE",
		Short: "Generate an unlock key for an offline replica",
		Long: `Generate an unlock key for the lock ID that a replica displays. Run this command
against a master. The request and its reason are recorded.

Verify the identity of the person who asks for the key: anyone with the key and the
machine can read its data. A removed node cannot get an unlock key.`,
		Example:           `  tradepost node encryption unlock-key lisbon --lock 3735928559-1 --reason "WAN outage, requested by Ana"`,
		Args:              cli.WantArgs("NODE"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteNodeNames),
	}
	cmd.Flags().StringVar(&lock, "lock", "", "lock ID that the replica's unlock page or node encryption unlock displays")
	cmd.Flags().StringVar(&reason, "reason", "", "name of the requester and reason for the request")
	for _, name := range []string{"lock", "reason"} {
		if err := cmd.MarkFlagRequired(name); err != nil {
			panic(err)
		}
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		id, err := cluster.ReplicaID(cmd.Context(), c, args[0])
		if err != nil {
			return err
		}
		cl, err := c.Client()
		if err != nil {
			return err
		}
		key, err := cl.Nodes().UnlockKey(cmd.Context(), id, lock, reason)
		if err != nil {
			return err
		}
		v := struct {
			SchemaVersion int `json:"schema_version"`
			api.UnlockKey
		}{cli.SchemaVersion, key}
		return c.Print(v, func(w io.Writer) { fmt.Fprintln(w, strings.ReplaceAll(key.Key, "-", " ")) })
	}
	return cmd
}
