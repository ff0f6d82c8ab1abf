import { i18n } from "@lingui/core";
import type { SignIn } from "../../api/people";

// proofOf says how well it is proved who somebody is when he signs in.
export function proofOf(signIn: SignIn | undefined): { text: string; color: string; strong: boolean } {
  const ways = signIn?.ways ?? [];
  if (ways.includes("passkey")) return { text: i18n.t("Passkey"), color: "green", strong: true };
  if (ways.includes("totp")) return { text: i18n.t("Password and telephone"), color: "green", strong: true };
  if (ways.includes("identity")) return { text: i18n.t("Another provider"), color: "green", strong: true };
  if (ways.includes("password")) return { text: i18n.t("Password only"), color: "yellow", strong: false };
  if (signIn?.invited) return { text: i18n.t("Invited"), color: "blue", strong: false };
  return { text: i18n.t("Cannot sign in yet"), color: "gray", strong: false };
}
