import { expect } from "vitest";
import type { Cluster } from "./cluster";

interface CaughtMail {
  number: number;
  from: string;
  to: string[]; // the envelope recipients
  subject: string;
  text: string;
  html: string;
  raw: string;
  attachments: { name: string; type: string; data: string }[]; // data is base64
}

// MailCatcher reads the email that a cluster has sent, and writes to it as a customer. The cluster reads
// sales@tradepost.example and support@tradepost.example. In any domain, bounce@ bounces, reject@ is refused, and away@
// answers automatically. A fax goes to NUMBER@fax.example.
export class MailCatcher {
  readonly url: string;

  constructor(cluster: Cluster) {
    this.url = cluster.at("m1").mailCatcher ?? "";
  }

  // list returns the messages to an address, or all messages, oldest first.
  async list(to = ""): Promise<CaughtMail[]> {
    return (await this.request(`messages?${new URLSearchParams({ to })}`)).json();
  }

  // waitFor returns the latest message to an address whose subject contains a text.
  async waitFor(to: string, subject = ""): Promise<CaughtMail> {
    const find = async () => (await this.list(to)).filter((mail) => mail.subject.includes(subject)).at(-1);
    await expect.poll(find, { timeout: 30_000, message: `email to ${to}` }).toBeDefined();
    return (await find()) as CaughtMail;
  }

  // reply answers a message as its first recipient, and quotes it.
  async reply(mail: CaughtMail, text: string): Promise<void> {
    await this.request("send", { method: "POST", body: new URLSearchParams({ message: `${mail.number}`, text }) });
  }

  async send(mail: { from: string; to: string; subject: string; text: string; html?: string }): Promise<void> {
    await this.request("send", { method: "POST", body: new URLSearchParams(mail) });
  }

  // connection returns the settings that connect a mailbox with any address.
  async connection(): Promise<{ imap: string; plain: boolean; password: string }> {
    return (await this.request("connection")).json();
  }

  private async request(path: string, init?: RequestInit): Promise<Response> {
    const response = await fetch(this.url + path, init);
    if (!response.ok) throw new Error(await response.text());
    return response;
  }
}
