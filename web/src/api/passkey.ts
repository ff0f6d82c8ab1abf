import { ask } from "./client";

// Passkeys are made for a name, so there are none where the node is opened by its number.
export const knowsPasskeys = () =>
  typeof window.PublicKeyCredential?.parseRequestOptionsFromJSON === "function" &&
  !/^[\d.]+$|:/.test(window.location.hostname);

// passkey asks one of the user's passkeys who he is, and returns its answer for the node.
export async function passkey(): Promise<unknown> {
  const { publicKey } = await ask("POST", "session/passkey");
  const answer = await navigator.credentials.get({
    publicKey: PublicKeyCredential.parseRequestOptionsFromJSON(publicKey),
  });
  return (answer as PublicKeyCredential).toJSON();
}
