import { useQuery } from "@tanstack/react-query";
import { queryClient } from "./hooks";
import { createRecord, removeRecord, updateRecord } from "./records";
import { fetchAll } from "./users";

const msPerDay = 86_400_000;
const defaultLifetimeDays = 90; // how long a reactivated key is valid

// A ServiceAccount is an API client with its own roles and API key.
export interface ServiceAccount {
  id: string;
  etag: string;
  name: string;
  roles: string[];
  site: string;
  addresses: string[];
  until: string;
  idleDays: number;
  active: boolean;
  hash: string; // hash of the API key
}

export const useServiceAccounts = (enabled = true) =>
  useQuery({
    enabled,
    queryKey: ["list", "service_account", "all"],
    queryFn: async ({ signal }) =>
      (await fetchAll("service_account", { sort: "name" }, signal)).map(
        (it): ServiceAccount => ({
          id: it.id,
          etag: it.etag,
          name: String(it.name),
          roles: (it.roles as string[] | undefined) ?? [],
          site: String(it.site ?? ""),
          addresses: (it.addresses as string[] | undefined) ?? [],
          until: String(it.until),
          idleDays: Number(it.idle_days ?? 14),
          active: it.active !== false,
          hash: String(it.token_hash),
        }),
      ),
  });

// generateApiKey creates the key in the browser, so nodes only ever store its hash.
async function generateApiKey(): Promise<{ secret: string; hash: string }> {
  const random = String.fromCharCode(...crypto.getRandomValues(new Uint8Array(32)));
  const secret = `tp_${btoa(random).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "")}`;
  const hashBytes = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(`tradepost bearer v1${secret}`));
  return { secret, hash: [...new Uint8Array(hashBytes)].map((b) => b.toString(16).padStart(2, "0")).join("") };
}

const invalidateAndReturn = <T>(result: T): T => {
  queryClient.invalidateQueries({ queryKey: ["list", "service_account"] });
  return result;
};

const daysFromNow = (days: number) => new Date(Date.now() + days * msPerDay).toISOString();

interface NewServiceAccount {
  name: string;
  roles: string[];
  site: string;
  addresses: string[];
  days: number;
}

// addServiceAccount creates a service account and returns its API key, which cannot be retrieved later.
export async function addServiceAccount(account: NewServiceAccount): Promise<string> {
  const { secret, hash } = await generateApiKey();
  await createRecord("service_account", {
    name: account.name,
    roles: account.roles,
    site: account.site || null,
    addresses: account.addresses,
    until: daysFromNow(account.days),
    started: new Date().toISOString(),
    token_hash: hash,
  });
  return invalidateAndReturn(secret);
}

// rotateApiKey returns a new API key. The old key stays valid for one more day, unless compromised is
// true.
export async function rotateApiKey(account: ServiceAccount, compromised: boolean): Promise<string> {
  const { secret, hash } = await generateApiKey();
  await updateRecord("service_account", account.id, account.etag, {
    token_hash: hash,
    old_token_hash: compromised ? null : account.hash,
    old_until: compromised ? null : daysFromNow(1),
    started: new Date().toISOString(),
  });
  return invalidateAndReturn(secret);
}

export const deactivateServiceAccount = async (account: ServiceAccount) =>
  invalidateAndReturn(await updateRecord("service_account", account.id, account.etag, { active: false }));

export const activateServiceAccount = async (account: ServiceAccount) =>
  invalidateAndReturn(
    await updateRecord("service_account", account.id, account.etag, {
      active: true,
      started: new Date().toISOString(),
      until: daysFromNow(defaultLifetimeDays),
    }),
  );

export const deleteServiceAccount = async (account: ServiceAccount) =>
  invalidateAndReturn(await removeRecord("service_account", account.id, account.etag));
