import { useMutation, useQuery } from "@tanstack/react-query";
import { parseProblem } from "./client";
import { queryClient } from "./hooks";

interface DemoWan {
  online: boolean;
  satellite: boolean;
}

const queryKey = ["demo", "wan"];

// fetchDemoWan calls /demo/wan, which exists only at the branches that `tradepost dev` starts.
async function fetchDemoWan(init: RequestInit): Promise<Response> {
  const response = await fetch("/demo/wan", init);
  if (!response.ok) throw parseProblem(response, await response.text());
  return response;
}

// useDemoWan reports the state of the branch's simulated WAN. It polls, because the CLI can also
// change it.
export const useDemoWan = () =>
  useQuery({
    queryKey,
    queryFn: async ({ signal }): Promise<DemoWan> =>
      (await fetchDemoWan({ signal, headers: { "Tradepost-Unattended": "1" } })).json(),
    refetchInterval: 2_000,
  });

// useSetDemoWan changes the branch's simulated WAN.
export const useSetDemoWan = () =>
  useMutation({
    mutationFn: (change: Partial<DemoWan>) =>
      fetchDemoWan({
        method: "PUT",
        headers: { "Content-Type": "application/json" },
        body: JSON.stringify(change),
      }),
    onSettled: () => Promise.all([queryKey, ["status"]].map((key) => queryClient.invalidateQueries({ queryKey: key }))),
  });
