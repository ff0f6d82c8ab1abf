import { useMutation, useQuery } from "@tanstack/react-query";
import { parseProblem } from "./client";
import { queryClient } from "./hooks";

const queryKey = ["demo", "wan"];

// fetchDemoWan calls /demo/wan, which exists only at the branches that `tradepost dev` starts.
async function fetchDemoWan(init: RequestInit): Promise<Response> {
  const response = await fetch("/demo/wan", init);
  if (!response.ok) throw parseProblem(response, await response.text());
  return response;
}

// useDemoWan reports whether the branch's simulated WAN is online. It polls, because the CLI can also
// disconnect the WAN.
export const useDemoWan = () =>
  useQuery({
    queryKey,
    queryFn: async ({ signal }): Promise<{ online: boolean }> =>
      (await fetchDemoWan({ signal, headers: { "Tradepost-Unattended": "1" } })).json(),
    refetchInterval: 2_000,
  });

// useSetDemoWan connects (true) or disconnects (false) the branch's simulated WAN.
export const useSetDemoWan = () =>
  useMutation({
    mutationFn: (online: boolean) =>
      fetchDemoWan({
        method: "PUT",
        headers: { "Content-Type": "application/json" },
        body: JSON.stringify({ online }),
      }),
    onSettled: () => Promise.all([queryKey, ["status"]].map((key) => queryClient.invalidateQueries({ queryKey: key }))),
  });
