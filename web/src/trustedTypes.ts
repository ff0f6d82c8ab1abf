// Components set the text of style sheets with innerHTML. The default Trusted Types policy below allows
// only text without tags, so user input cannot become markup.
interface TrustedTypes {
  createPolicy(name: string, rules: { createHTML(text: string): string | null }): unknown;
}

const policyFactory = (window as { trustedTypes?: TrustedTypes }).trustedTypes;

policyFactory?.createPolicy("default", { createHTML: (text) => (text.includes("<") ? null : text) });

export {};
