import { i18n } from "@lingui/core";

// Removed says why a node that head office has removed shows no records.
export const Removed = () =>
  i18n.t(
    "Head office has removed this server, so it can no longer be used. Ask head office where to sign in. Keep this computer, because it may have changes that have not synced.",
  );
