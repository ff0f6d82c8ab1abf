import { i18n } from "@lingui/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { api } from "../../api/client";
import { proposalQuery } from "../../api/email";
import { useEntity, useItem } from "../../api/hooks";
import { useOfflineNotice } from "../email/Delivery";
import { useConversation } from "./conversation";

// useReplyChannel decides how a reply reaches the customer: as a reply to their last message if that was an email, else in
// the portal, else by email. It is only logged without an address or a mail server, or if the agent turns email off.
export function useReplyChannel(caseID: string, contactID = "") {
  const contact = useItem("contact", contactID);
  const { entries, isLoading } = useConversation(caseID);
  const received = entries.filter((e) => e.kind === "customer" && (e.email?.automatic ?? "bulk") === "bulk");
  const lastEmail = received.findLast((e) => e.email);
  const portal = useEntity("message") !== undefined && contact.data?.portal === true && !received.at(-1)?.email;
  const target = lastEmail
    ? { entity: "activity", record: lastEmail.id, reply_all: true }
    : { entity: "case", record: caseID };
  const proposal = useQuery({ ...proposalQuery(target), enabled: !portal && !isLoading });
  const offlineNotice = useOfflineNotice();
  const [byEmail, setByEmail] = useState(true);
  const [chosen, setChosen] = useState(""); // an address, so that a new email cannot redirect the reply
  const loaded = !isLoading && !contact.isLoading;
  if (portal)
    return {
      portal,
      ready: loaded,
      hint: i18n.t("The customer will see this reply in the portal, and by email if that is set up."),
    };
  if (!loaded || !proposal.data) return { ready: false, hint: proposal.error?.message ?? "" };
  const { from, cc = [], subject, signature = "", reply_to: address } = proposal.data;
  const replyTo = address
    ? { address, checked: chosen === address, onChange: (checked: boolean) => setChosen(checked ? address : "") }
    : undefined;
  const to = replyTo?.checked ? [chosen] : proposal.data.to;
  if (!to?.length)
    return { ready: true, replyTo, hint: i18n.t("The customer has no email address, so this reply is only logged.") };
  if (proposal.data.no_server)
    return { ready: true, hint: i18n.t("Email is not set up, so this reply is only logged.") };
  const emailOption = { checked: byEmail, onChange: () => setByEmail(!byEmail) };
  if (!byEmail) return { ready: true, emailOption, hint: i18n.t("This reply is only logged.") };
  return {
    ready: true,
    emailOption,
    replyTo,
    hint: `${i18n.t("This reply is emailed to {recipients}.", { recipients: [...to, ...cc].join(", ") })} ${offlineNotice ?? ""}`,
    sendEmail: (text: string) =>
      api.post("/emails", {
        body: { entity: target.entity, record: target.record, from, to, cc, subject, html: toHtml(text) + signature },
      }),
  };
}

const toHtml = (text: string) =>
  `<p>${text.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll("\n", "<br>")}</p>`;
