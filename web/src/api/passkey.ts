import { api } from "./client";

// supportsPasskeys is false if the node is opened by IP address, because passkeys are bound to a domain
// name.
export const supportsPasskeys = () =>
  typeof window.PublicKeyCredential?.parseRequestOptionsFromJSON === "function" &&
  !/^[\d.]+$|:/.test(window.location.hostname);

// getPasskeyAssertion prompts for one of the user's passkeys and returns the assertion to send to the
// node.
export async function getPasskeyAssertion(): Promise<Record<string, unknown>> {
  const { publicKey } = await api.post("/session/passkey");
  const credential = await navigator.credentials.get({
    publicKey: PublicKeyCredential.parseRequestOptionsFromJSON(publicKey),
  });
  return (credential as PublicKeyCredential).toJSON();
}
