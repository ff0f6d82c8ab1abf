import { expect, test } from "vitest";
import { getReauthPrompt, markSignedIn, reauthenticator } from "./reauth";

test("a refusal that arrives after the user has signed in again does not prompt again", async () => {
  markSignedIn();
  const slowRequest = reauthenticator();
  const first = reauthenticator()("ended");
  getReauthPrompt()?.finish(true);
  expect(await first).toBe(true);

  const late = slowRequest("ended");
  expect(getReauthPrompt()).toBeUndefined();
  expect(await late).toBe(true);

  reauthenticator()("ended");
  expect(getReauthPrompt()?.reason).toBe("ended");
});
