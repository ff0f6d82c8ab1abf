import { i18n } from "@lingui/core";
import { Stack, Text } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { api } from "../../api/client";
import { useFleet } from "../../api/fleet";
import { queryClient } from "../../api/hooks";
import type { Api } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { HeadOfficeNotice, useIsMaster } from "../../ui/HeadOffice";
import { PageHeader } from "../../ui/Panel";
import { BranchForm } from "./BranchForm";
import { BranchProgress } from "./BranchProgress";
import { newBranches } from "./progress";

// AddBranchPage creates the command that sets up a branch's server, and shows the progress of new branches.
export function AddBranchPage() {
  const isMaster = useIsMaster();
  return (
    <Stack maw={720}>
      <PageHeader title={i18n.t("Add branch")} />
      <Text>{i18n.t("A branch has its own server, so its staff can keep working while the internet is down.")}</Text>
      <HeadOfficeNotice />
      {isMaster && <NewBranches />}
    </Stack>
  );
}

function NewBranches() {
  const fleet = useFleet({ live: true });
  const tokens = useQuery({
    queryKey: ["fleet", "tokens"],
    queryFn: async ({ signal }) => (await api.get("/tokens", { signal })).items,
    refetchInterval: 4_000,
  });
  const [issued, setIssued] = useState<Api["JoinToken"][]>([]); // secret, so only in memory
  const add = async (body: Api["NewNode"]) => {
    const token = await api.post("/nodes", { body: { ...body, ttl: "24h" } });
    setIssued((earlier) => [...earlier, token]);
    await Promise.all([tokens.refetch(), queryClient.invalidateQueries({ queryKey: ["list"] })]);
  };
  return (
    <>
      <ErrorAlert error={tokens.error ?? fleet.error} />
      {newBranches(tokens.data ?? [], fleet.data ?? [], Date.now()).map((branch) => (
        <BranchProgress
          key={branch.token.id}
          {...branch}
          issued={issued.find((t) => t.id === branch.token.id)}
          add={add}
        />
      ))}
      <BranchForm key={issued.length} add={add} />
    </>
  );
}
