import { i18n } from "@lingui/core";
import { Button, Stack, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useEffect } from "react";
import { api } from "../../api/client";
import { useHasPrivilege } from "../../api/currentUser";
import { queryClient, useStatus } from "../../api/hooks";
import type { NodeProblem } from "../../api/types";

const format = (time = "") => new Date(time).toLocaleString(i18n.locale, { dateStyle: "long", timeStyle: "short" });

// WrongClock explains a system clock that appears to be wrong, and lets the user confirm one that is right.
export function WrongClock({ problem }: { problem: NodeProblem }) {
  const { system, estimate, upstream } = problem.params ?? {};
  const isAdmin = useHasPrivilege("administer");
  const isBranch = useStatus().data?.role === "replica";
  const confirm = useMutation({
    mutationFn: (automatic: boolean) =>
      api.post("/status/clock/confirm", { body: { time: new Date().toISOString(), automatic } }),
    onSuccess: () => queryClient.invalidateQueries(),
  });
  const agreesWithDevice = !upstream && Math.abs(Date.parse(system ?? "") - Date.now()) < 5 * 60_000;
  const isBehindDevice = Date.now() - Date.parse(estimate ?? "") > 30_000;
  const { mutate } = confirm;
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
      {(isAdmin || isBranch) && (agreesWithDevice || isBehindDevice) && (
        <Button variant="default" size="xs" loading={confirm.isPending} onClick={() => confirm.mutate(false)}>
          {agreesWithDevice ? i18n.t("The server's clock is right") : i18n.t("Use this device's time")}
        </Button>
      )}
      {!isAdmin && !isBranch && (
        <Text size="sm">{i18n.t("If the clock is right, ask an administrator to confirm it here.")}</Text>
      )}
      {confirm.error && (
        <Text size="sm" role="alert">
          {confirm.error.message}
        </Text>
      )}
    </Stack>
  );
}
