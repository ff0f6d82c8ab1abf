import { queryOptions } from "@tanstack/react-query";
import { api } from "../../api/client";
import type { Api } from "../../api/types";

export const providerLabels: Record<string, string> = { google: "Google", microsoft: "Microsoft" };

// A branch asks head office, so this query fails while the branch is offline.
export const providersQuery = queryOptions({
  queryKey: ["mail-providers"],
  queryFn: async ({ signal }) => (await api.get("/mail-providers", { signal })).items,
  retry: false,
  staleTime: 0,
  refetchInterval: (query) => query.state.status === "error" && 5_000,
});

// authorize leaves for the provider's page, from which the browser returns to the Mailboxes page.
export async function authorize(body: Api["MailboxAuthorization"]) {
  location.assign((await api.post("/mailboxes/authorize", { body })).url);
}

// takeGrant returns the provider's answer, if any, and removes it from the address bar.
export function takeGrant(): Api["MailboxGrant"] | undefined {
  const { state, code = "" } = Object.fromEntries(new URLSearchParams(location.hash.slice(1)));
  if (!state) return undefined;
  history.replaceState(history.state, "", location.pathname);
  return { state, code };
}

// inputOf returns the current settings of a mailbox, for a request that replaces them.
export const inputOf = ({ can_send, can_manage, problem, status, connection, ...settings }: Api["Mailbox"]) => ({
  ...settings,
  connection: connection ?? { imap: "" },
});
