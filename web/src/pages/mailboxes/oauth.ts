// The OAuth authorization code flow with PKCE (RFC 7636). It runs in a second window, so that the form keeps its secrets
// in memory. That window answers over a broadcast channel, because the opener policy cuts its link to this one.

const channelName = "tradepost.oauth";

export const redirectUrl = () => `${location.origin}/app/admin/mailboxes`;

const base64url = (bytes: Uint8Array) =>
  btoa(String.fromCharCode(...bytes))
    .replaceAll("+", "-")
    .replaceAll("/", "_")
    .replaceAll("=", "");

const randomText = () => base64url(crypto.getRandomValues(new Uint8Array(32)));

// authorize lets the user sign in at the provider, and returns a code that can be used once. It stays pending if the user
// closes the window.
export async function authorize(endpoint: string, request: { client_id: string; scope: string; login_hint: string }) {
  const [state, verifier] = [randomText(), randomText()];
  const digest = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(verifier));
  const url = new URL(endpoint);
  const params = {
    ...request,
    state,
    response_type: "code",
    redirect_uri: redirectUrl(),
    code_challenge: base64url(new Uint8Array(digest)),
    code_challenge_method: "S256",
  };
  for (const [name, value] of Object.entries(params)) url.searchParams.set(name, value);
  const channel = new BroadcastChannel(channelName);
  window.open(url, "_blank", "popup,width=520,height=680");
  const answer = await new Promise<Record<string, string>>((resolve) => {
    channel.onmessage = ({ data }) => data.state === state && resolve(data);
  });
  channel.close();
  if (!answer.code) throw new Error(answer.error_description ?? answer.error);
  return { code: answer.code, code_verifier: verifier, redirect_url: redirectUrl() };
}

export const isRedirect = () => new URLSearchParams(location.search).has("state");

// forwardAnswer passes the provider's answer from the second window to the first.
export function forwardAnswer() {
  new BroadcastChannel(channelName).postMessage(Object.fromEntries(new URLSearchParams(location.search)));
  window.close();
}
