import { i18n } from "@lingui/core";
import { Button, Stack, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useEffect } from "react";
import { api } from "../../api/client";
import { useHasPrivilege } from "../../api/currentUser";
import { queryClient, useDifferingServerTime, useStatus } from "../../api/hooks";
import type { NodeProblem } from "../../api/types";
import { ClockWarning } from "../../ui/ClockWarning";

const format = (time = "") => new Date(time).toLocaleString(i18n.locale, { dateStyle: "long", timeStyle: "short" });

const useConfirmClock = () =>
  useMutation({
    mutationFn: (automatic: boolean) =>
      api.post("/status/clock/confirm", { body: { time: new Date().toISOString(), automatic } }),
    onSuccess: () => queryClient.invalidateQueries(),
  });

function ConfirmButton({ label }: { label: string }) {
  const confirm = useConfirmClock();
  return (
    <>
      <Button variant="default" size="xs" loading={confirm.isPending} onClick={() => confirm.mutate(false)}>
        {label}
      </Button>
      {confirm.error && (
        <Text size="sm" role="alert">
          {confirm.error.message}
        </Text>
      )}
    </>
  );
}

// DifferingClock warns that an offline branch and this device have different times, and offers to set the branch's back.
export function DifferingClock() {
  const isAhead = Date.parse(useDifferingServerTime() ?? "") > Date.now();
  return (
    <ClockWarning>
      {isAhead && (
        <Stack gap="xs" mt="xs" align="flex-start">
          <ConfirmButton label={i18n.t("Use this device's time")} />
        </Stack>
      )}
    </ClockWarning>
  );
}

// WrongClock explains a system clock that appears to be wrong, and lets the user confirm one that is right.
export function WrongClock({ problem }: { problem: NodeProblem }) {
  const { system, estimate, upstream, uncertain } = problem.params ?? {};
  const isAdmin = useHasPrivilege("administer");
  const isBranch = useStatus().data?.role === "replica";
  const { mutate } = useConfirmClock();
  const agreesWithDevice = !upstream && Math.abs(Date.parse(system ?? "") - Date.now()) < 5 * 60_000;
  const behindMillis = Date.now() - Date.parse(estimate ?? "");
  const canUseDevice = behindMillis > 30_000 || (isBranch ? behindMillis < -5 * 60_000 : uncertain === "true");
  useEffect(() => {
    if (agreesWithDevice) mutate(true);
  }, [agreesWithDevice, mutate]);
  if (upstream) {
    return i18n.t("The server's clock shows {time}, but head office has {other}. Correct the clock that is wrong.", {
      time: format(system),
      other: format(upstream),
    });
  }
  return (
    <Stack gap="xs" align="flex-start">
      <Text size="sm">
        {i18n.t(
          "The server's clock shows {time}, which appears to be wrong. Correct the date and time on that computer. Until then, new records and documents are dated {estimate}. Saved changes are kept.",
          { time: format(system), estimate: format(estimate) },
        )}
      </Text>
      {(isAdmin || isBranch) && (agreesWithDevice || canUseDevice) && (
        <ConfirmButton
          label={agreesWithDevice ? i18n.t("The server's clock is right") : i18n.t("Use this device's time")}
        />
      )}
      {!isAdmin && !isBranch && (
        <Text size="sm">{i18n.t("If the clock is right, ask an administrator to confirm it here.")}</Text>
      )}
    </Stack>
  );
}
