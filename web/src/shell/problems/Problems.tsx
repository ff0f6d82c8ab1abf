import { i18n } from "@lingui/core";
import { Alert } from "@mantine/core";
import type { ComponentType } from "react";
import { useHasPrivilege } from "../../api/currentUser";
import type { NodeProblem, Status } from "../../api/types";
import { CodeSpans } from "../../ui/CodeSpans";
import { AuditNotSent } from "./AuditNotSent";
import { NodeCertificate, WebCertificate } from "./Certificate";
import { KeysLocked, KeysNotSaved } from "./Keys";
import { LeaseBanner } from "./LeaseBanner";
import { MailBanner } from "./MailBanner";
import { Removed } from "./Removed";
import { OtherCopyProblem, SecondCopyProblem } from "./SecondCopy";
import { DifferingClock, WrongClock } from "./WrongClock";

const Untranslated = ({ problem: p }: { problem: NodeProblem }) => <CodeSpans text={`${p.message}. ${p.remedy}`} />;

const DiskFailure = () => i18n.t("The server’s disk is full or has failed. Contact an administrator.");

// These problems get no banner here, because the sync indicator, the lease banner or the Sync status page shows them.
const shownElsewhere = [
  ...["starting", "drained", "no_leader", "offline", "lagging", "sync_stalled", "frozen", "fenced"],
  ...["lease_expiring", "lease_expired", "lease_locked", "data_damaged", "cert_expiring", "unreadable_values"],
  ...["config_invalid", "restart_needed", "proxy_down", "mailbox_connection_failed", "edits_missing"],
];

// The content of each problem's banner, by code.
const explanations: Record<string, ComponentType<{ problem: NodeProblem }>> = {
  "auth/cert_expired": NodeCertificate,
  "auth/cert_not_yet_valid": NodeCertificate,
  web_cert_dates: WebCertificate,
  web_cert_failed: () =>
    i18n.t(
      "This server cannot get a web certificate, so browsers may refuse to connect. Ask an administrator to check it.",
    ),
  audit_not_sent: AuditNotSent,
  backup_target: () =>
    i18n.t(
      "The backup cannot be updated, so a restore could undo recent erasures and access changes. Ask an administrator to check the backup storage.",
    ),
  audit_unavailable: DiskFailure,
  corrupt: DiskFailure,
  disk_failed: DiskFailure,
  disk_full: DiskFailure,
  unsynced: DiskFailure,
  disk_low: () => i18n.t("Free up disk space, or this node will stop accepting changes."),
  clock_wrong: WrongClock,
  keys_locked: KeysLocked,
  keys_not_saved: KeysNotSaved,
  node_unknown: () =>
    i18n.t(
      "This server cannot sync, because head office does not recognize it. Your work is kept. Ask head office to readmit it.",
    ),
  node_removed: Removed,
  recovery_pending: () =>
    i18n.t(
      "Head office was restored to an earlier state, and some recent records may be waiting to be recovered. Until an administrator has finished, do not enter them again, and do not save or discard rejected edits.",
    ),
  masters_rolled_back: () =>
    i18n.t(
      "Head office’s server went back to an earlier state. An administrator must complete the recovery, and then acknowledge the warning in Needs review.",
    ),
  url_unapproved: () =>
    i18n.t("This server has a new address. Until head office approves it, browsers may show a certificate error."),
  second_copy_failed: SecondCopyProblem,
  second_copy_same_disk: SecondCopyProblem,
  second_copy_other: OtherCopyProblem,
};

// Problems shows a banner for each problem in the node's status.
export function Problems({ status }: { status: Status }) {
  const { problems, lease, mail_error: error, mail_error_since: since } = status;
  const isAdmin = useHasPrivilege("administer");
  return (
    <>
      {problems?.map((problem) => {
        if (shownElsewhere.includes(problem.code)) return null;
        const Explanation = explanations[problem.code] ?? Untranslated;
        const isForDesktop = !isAdmin && problem.code.startsWith("second_copy_"); // it concerns staff near the server
        return (
          <Alert
            key={problem.code}
            visibleFrom={isForDesktop ? "sm" : undefined}
            color={problem.blocking ? "red" : "yellow"}
            mb="md"
            role="status"
          >
            <Explanation problem={problem} />
          </Alert>
        );
      })}
      {status.connected === false && !problems?.some((p) => p.code === "clock_wrong") && <DifferingClock />}
      {lease && lease.state !== "open" && <LeaseBanner lease={lease} />}
      {isAdmin && error && since && <MailBanner error={error} since={since} />}
    </>
  );
}
