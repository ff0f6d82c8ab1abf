import { queryOptions, useQuery } from "@tanstack/react-query";
import { api } from "./client";
import { attachFile, retryWhileUnreachable } from "./files";
import { queryClient } from "./hooks";
import { extractImages } from "./inlineImages";
import { removeRecord } from "./records";
import { pollTransfers } from "./sidebar";
import type { Api } from "./types";

export type Email = Api["Email"];
export type EmailDraft = Api["EmailDraft"];
export type Mailbox = Api["Mailbox"];

// An EmailTarget is the record that a new email is about. An activity makes the email a reply or a forward.
export type EmailTarget = { entity: string; record: string; reply_all?: boolean; forward?: boolean };

// proposalQuery asks the server for the sender, recipients and subject of a new email.
export const proposalQuery = (target: EmailTarget) =>
  queryOptions({
    queryKey: ["item", target.entity, target.record, "compose", target.reply_all, target.forward],
    queryFn: ({ signal }) => api.get("/emails/compose", { query: target, signal }),
    gcTime: 0, // never start from an outdated address
    meta: { dependsOn: ["contact", "lead", "user"] },
  });

export const useEmail = (id: string) =>
  useQuery({
    queryKey: ["item", "activity", id, "email"],
    queryFn: ({ signal }) => api.get("/emails/{id}", { path: { id }, signal }),
    meta: { dependsOn: ["file"] },
    refetchInterval: ({ state: { data } }) => pollTransfers(data && [...data.attachments, ...(data.images ?? [])]),
  });

// Mailboxes produce no change events.
export const mailboxesQuery = queryOptions({
  queryKey: ["mailboxes"],
  queryFn: async ({ signal }) => (await api.get("/mailboxes", { signal })).items,
  staleTime: 0,
});

export const refreshEmails = () =>
  Promise.all([["list", "activity"], ["item"]].map((queryKey) => queryClient.invalidateQueries({ queryKey })));

// sendEmail queues an email with all of its files, or not at all. onProgress gets the fraction that is uploaded.
export async function sendEmail(email: Api["NewEmail"], attached: File[], onProgress: (fraction: number) => void) {
  const { html, images } = extractImages(email.html ?? "");
  const files = [...attached, ...images];
  const { id } = await api.post("/emails", { body: { ...email, html, draft: files.length > 0 } });
  if (files.length === 0) return;
  try {
    for (const [i, file] of files.entries())
      await attachFile("activity", id, file, (fraction) => onProgress((i + fraction) / files.length));
    await retryWhileUnreachable(() => api.post("/emails/{id}/send", { path: { id } }));
  } catch (error) {
    await removeRecord("activity", id, "").catch(() => {}); // at worst, a draft stays on the timeline
    throw error;
  }
}
