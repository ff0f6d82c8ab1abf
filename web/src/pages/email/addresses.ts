// splitAddresses splits a list of addresses at the commas and semicolons outside quoted names.
export const splitAddresses = (list: string): string[] =>
  (list.match(/(?:"(?:[^"\\]|\\.)*"|[^,;\n])+/g) ?? []).map((address) => address.trim()).filter(Boolean);

// formatAddress returns Name <address>, and quotes a name with special characters (RFC 5322, section 3.4).
export function formatAddress(name: string, address: string): string {
  if (!name) return address;
  return `${/[()<>[\]:;@\\,."]/.test(name) ? `"${name.replace(/["\\]/g, "\\$&")}"` : name} <${address}>`;
}
