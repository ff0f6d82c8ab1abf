import { i18n } from "@lingui/core";
import type { SignInStatus } from "../../api/users";

// signInMethodOf returns the badge text and color for a user's strongest sign-in method. strong is true if
// the method counts as two-factor authentication.
export function signInMethodOf(signIn: SignInStatus | undefined): { text: string; color: string; strong: boolean } {
  const methods = signIn?.methods ?? [];
  if (methods.includes("passkey")) return { text: i18n.t("Passkey"), color: "green", strong: true };
  if (methods.includes("totp")) return { text: i18n.t("Password and authenticator app"), color: "green", strong: true };
  if (methods.includes("identity")) return { text: i18n.t("Single sign-on"), color: "green", strong: true };
  if (methods.includes("password")) return { text: i18n.t("Password only"), color: "yellow", strong: false };
  if (signIn?.invitation_expires_at) return { text: i18n.t("Invited"), color: "blue", strong: false };
  return { text: i18n.t("No sign-in method"), color: "gray", strong: false };
}
