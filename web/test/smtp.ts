import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import PostalMime, { type Email } from "postal-mime";
import { SMTPServer } from "smtp-server";
import { expect, onTestFinished } from "vitest";

export const smtpLogin = { username: "office", password: "smtp secret" };

// startSmtpServer runs a mail server on loopback until the test ends. It accepts only smtpLogin.
export async function startSmtpServer() {
  const latest = new Map<string, Buffer>(); // by envelope recipient
  const server = new SMTPServer({
    disabledCommands: ["STARTTLS"],
    disableReverseLookup: true,
    onAuth: ({ username, password }, _, done) =>
      done(null, username === smtpLogin.username && password === smtpLogin.password ? { user: username } : {}),
    onData: (stream, { envelope }, done) =>
      buffer(stream).then((raw) => {
        for (const { address } of envelope.rcptTo) latest.set(address, raw);
        done();
      }, done),
  });
  const listener = server.listen(0, "127.0.0.1");
  await once(listener, "listening");
  onTestFinished(() => new Promise<void>((resolve) => server.close(resolve)));
  return {
    address: `127.0.0.1:${(listener.address() as AddressInfo).port}`,
    // emailTo waits for an email to the address.
    async emailTo(address: string): Promise<Email> {
      await expect.poll(() => [...latest.keys()]).toContain(address);
      return PostalMime.parse(latest.get(address) ?? "");
    },
  };
}

export type SmtpServer = Awaited<ReturnType<typeof startSmtpServer>>;
