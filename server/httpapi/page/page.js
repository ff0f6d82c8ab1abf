"use strict";

const at = (id) => document.getElementById(id);
const say = (text, id = "message") => { at(id).textContent = text; };

// t returns a text in the language of the page, with what its places, as {time}, stand for.
const language = document.documentElement.lang, texts = JSON.parse(document.body.dataset.texts);
const t = (text, places) => (texts[text] || text).replace(/\{(\w+)\}/g, (_, name) => places[name]);

// The node speaks English; who does not is first told what its commonest refusals mean.
const gists = language === "en" ? {} : {
  unauthorized: t("This does not let you in. Look at what you have entered, or ask an administrator."),
  too_many_attempts: t("There were too many wrong tries. Wait a moment."),
  invalid: t("This cannot be used. Enter something else."),
};

// ask calls the API and returns the answer; an error has the code and the sentence for people.
async function ask(method, path, body) {
  const answer = await fetch("/api/v1/" + path, {
    method, headers: body ? { "Content-Type": "application/json" } : {}, body: body && JSON.stringify(body),
  }).catch(() => { throw { message: t("This node does not answer. Look at your network and try again.") }; });
  const data = answer.status === 204 ? null : await answer.json();
  if (answer.ok) return data;
  const text = data.detail || data.title;
  throw { code: data.code, message: gists[data.code] ? `${gists[data.code]} (${text})` : text[0].toUpperCase() + text.slice(1) + "." };
}

// passkey asks one of the user's passkeys who he is.
async function passkey() {
  if (!window.PublicKeyCredential?.parseRequestOptionsFromJSON) throw { message: t("This browser knows no passkeys. Update it, or use your password.") };
  const asked = await ask("POST", "session/passkey");
  const answer = await navigator.credentials.get({ publicKey: PublicKeyCredential.parseRequestOptionsFromJSON(asked.publicKey) });
  return { passkey: answer.toJSON() };
}

// told runs what a button does and says what went wrong.
const told = (what, id) => async (event) => {
  event.preventDefault();
  say("", id);
  try {
    await what(event);
  } catch (e) {
    say(e.name === "NotAllowedError" ? t("No passkey was used.") : e.message || String(e), id);
  }
};

// enter leads on who has come in: to where he wanted, or to where he adds what his role asks for.
async function enter(proof) {
  await ask("POST", "session", proof);
  location.assign((await ask("GET", "session")).owes ? "/signin/account" : document.body.dataset.next);
}

function signin() {
  const form = at("signin");
  const invitation = new URLSearchParams(location.hash.slice(1)).get("invitation");
  if (!isSecureContext) say(t("This page needs an address that begins with https."));
  if (invitation) {
    document.querySelector("h1").textContent = t("Choose your password");
    say("");
    at("password-label").textContent = t("New password, at least 12 characters");
    form.password.autocomplete = "new-password";
    at("email-row").remove();
    at("others").hidden = true;
    form.querySelector("button").textContent = t("Set the password");
    form.password.focus();
  }
  form.addEventListener("submit", told(async () => {
    const proof = { password: form.password.value };
    if (invitation) proof.invitation = invitation; else proof.email = form.email.value;
    if (form.code.value) proof.code = form.code.value;
    try {
      await enter(proof);
    } catch (e) {
      if (e.code !== "second_factor_required") throw e;
      at("code-row").hidden = false;
      form.code.focus();
    }
  }));
  at("passkey").addEventListener("click", told(async () => enter(await passkey())));
}

// proved does what needs a fresh proof, and asks for one if the last is too old.
async function proved(what) {
  try {
    return await what();
  } catch (e) {
    if (e.code !== "step_up_required") throw e;
  }
  const dialog = at("confirm"), form = dialog.querySelector("form"), who = at("who").textContent;
  for (;;) {
    form.reset();
    dialog.returnValue = "";
    dialog.showModal();
    await new Promise((closed) => dialog.addEventListener("close", closed, { once: true }));
    if (!dialog.returnValue) throw { message: t("Nothing was changed.") };
    try {
      const proof = dialog.returnValue === "passkey" ? await passkey() : { email: who, password: form.password.value };
      if (form.code.value) proof.code = form.code.value;
      await ask("POST", "session/confirm", proof);
      say("", "confirm-message");
      return await what();
    } catch (e) {
      say(e.message, "confirm-message");
    }
  }
}

const kinds = { password: t("Password"), totp: t("Code of a telephone"), recovery: t("Recovery codes"), passkey: t("Passkey"), identity: t("Identity of a provider"), invitation: t("Invitation") };

// line shows one thing of a list, with a button that ends it.
function line(title, detail, label, end) {
  const li = document.createElement("li"), text = document.createElement("div"), small = document.createElement("small");
  text.textContent = title;
  small.textContent = detail;
  text.append(small);
  li.append(text);
  if (end) {
    const button = document.createElement("button");
    button.type = "button";
    button.textContent = label;
    button.addEventListener("click", told(async () => { await end(); await show(); }));
    li.append(button);
  }
  return li;
}

const day = (text) => new Date(text).toLocaleString(language, { dateStyle: "medium", timeStyle: "short" });
const browser = (agent) => (agent.match(/Edg|Firefox|Chrome|Safari/) || [t("A browser")])[0].replace("Edg", "Edge");

async function show() {
  const me = await ask("GET", "session");
  at("who").textContent = me.actor;
  at("password").email.value = me.actor;
  const own = (await ask("GET", "credentials")).items, codes = own.filter((c) => c.kind === "recovery").length;
  at("credentials").replaceChildren(...own.filter((c) => c.kind !== "recovery").map((c) =>
    line(c.name || kinds[c.kind], (c.name ? kinds[c.kind] + ", " : "") + t("since {time}", { time: day(c.made) }) + (c.kind === "totp" ? "; " + t("recovery codes left: {codes}", { codes }) : ""),
      t("Remove"), c.kind !== "password" && (() => proved(() => ask("DELETE", "credentials/" + c.id))))));
  at("app").hidden = Boolean(me.owes);
  at("owes").hidden = !me.owes;
  at("owes-add").hidden = me.owes !== "set_up";
  at("owes-confirm").hidden = me.owes !== "confirm";
  if (me.owes) return;
  const sessions = (await ask("GET", "sessions?actor=" + encodeURIComponent(me.actor))).items;
  at("sessions").replaceChildren(...sessions.map((s) =>
    line(browser(s.agent) + ", " + s.address, s.current ? t("This browser, since {time}", { time: day(s.made) }) : t("Last seen {time}", { time: day(s.seen) }), t("Sign out"), !s.current && (() => ask("DELETE", "sessions/" + s.id)))));
}

function account() {
  show().then(() => { document.querySelector("main").hidden = false; }, () => location.replace("/signin"));
  at("leave").addEventListener("click", told(async () => { await ask("DELETE", "session"); location.assign("/signin"); }));
  at("owes-confirm").querySelector("button").addEventListener("click", told(async () => { await ask("POST", "session/confirm", await passkey()); await show(); }));
  at("add-passkey").addEventListener("click", told(async () => {
    const asked = await proved(() => ask("POST", "credentials/begin", { kind: "passkey" }));
    const made = await navigator.credentials.create({ publicKey: PublicKeyCredential.parseCreationOptionsFromJSON(asked.publicKey) });
    await ask("POST", "credentials", { kind: "passkey", name: browser(navigator.userAgent) + ", " + new Date().toLocaleDateString(), passkey: made.toJSON() });
    await show();
  }));
  at("add-totp").addEventListener("click", told(async () => {
    const made = await proved(() => ask("POST", "credentials/begin", { kind: "totp" }));
    at("picture").src = made.picture;
    at("secret").textContent = made.secret;
    at("totp").hidden = false;
    at("totp").code.focus();
  }));
  at("totp").addEventListener("submit", told(async () => {
    const made = await ask("POST", "credentials", { kind: "totp", code: at("totp").code.value });
    at("totp").reset();
    at("totp").hidden = true;
    at("codes").textContent = made.recovery_codes.join("\n");
    at("recovery").hidden = false;
    await show();
  }));
  at("password").addEventListener("submit", told(async () => {
    await proved(() => ask("POST", "credentials", { kind: "password", password: at("password").password.value }));
    at("password").reset();
    await show();
  }));
}

({ signin, account })[document.body.dataset.page]();
