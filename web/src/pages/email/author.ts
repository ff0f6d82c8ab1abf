import type { Item, RecordRef } from "../../api/types";

// These functions choose the buttons of an unsent message. crm/access/unsent.go enforces the rules.

// isAuthoredBy reports whether the actor created a message, under any address, or a program created it for them.
export function isAuthoredBy(message: Item, actor: string, user?: Item): boolean {
  const creator = String(message.created_by).toLowerCase();
  if ([actor.toLowerCase(), ...((user?.former_emails ?? []) as string[])].includes(creator)) return true;
  const owner = (message.owner as RecordRef | undefined)?.id ?? message.owner;
  return !creator.includes("@") && user !== undefined && owner === user.id;
}

// isAutomatic reports whether no person is the author of a message.
export const isAutomatic = ({ created_by = "", owner }: Item): boolean =>
  created_by === "mail" || (/^(workflow|service_account):/.test(created_by) && !owner);

// enteredBy returns the creator of an activity that looks like received email, but did not come from a mailbox.
export function enteredBy(a: Item): string | undefined {
  const looksReceived = a.direction === "in" && (a.kind === "email" || (a.sender && a.kind !== "web_form"));
  return looksReceived && a.created_by !== "mail" ? a.created_by : undefined;
}
