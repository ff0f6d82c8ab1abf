// A Part holds names in an order.
export interface Part {
  key: string;
  label: string;
  names: string[];
}

// placed puts a name before another one of a part, or at its end.
export function placed(parts: Part[], name: string, part: string, before?: string): Part[] {
  if (name === before) return parts;
  return parts.map((p) => {
    const names = p.names.filter((n) => n !== name);
    if (p.key !== part) return { ...p, names };
    const at = before === undefined ? names.length : names.indexOf(before);
    return { ...p, names: [...names.slice(0, at), name, ...names.slice(at)] };
  });
}

// stepped moves a name one place up or down; past the end of a part it goes on in the next one.
export function stepped(parts: Part[], name: string, down: boolean): Part[] {
  const i = parts.findIndex((p) => p.names.includes(name));
  const part = parts[i];
  if (!part) return parts;
  const at = part.names.indexOf(name);
  const next = parts[down ? i + 1 : i - 1];
  if (down && at < part.names.length - 1) return placed(parts, name, part.key, part.names[at + 2]);
  if (!down && at > 0) return placed(parts, name, part.key, part.names[at - 1]);
  return next ? placed(parts, name, next.key, down ? next.names[0] : undefined) : parts;
}
