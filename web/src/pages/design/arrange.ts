// A Section is an ordered list of item names.
export interface Section {
  key: string;
  label: string;
  names: string[];
}

// moveTo moves the item called name into the section with the given key. It inserts it in front of the
// item called before, or at the end if before is undefined.
export function moveTo(sections: Section[], name: string, section: string, before?: string): Section[] {
  if (name === before) return sections;
  return sections.map((s) => {
    const names = s.names.filter((n) => n !== name);
    if (s.key !== section) return { ...s, names };
    const index = before === undefined ? names.length : names.indexOf(before);
    return { ...s, names: [...names.slice(0, index), name, ...names.slice(index)] };
  });
}

// moveByOne moves an item up or down one position, crossing into the adjacent section at either end.
export function moveByOne(sections: Section[], name: string, down: boolean): Section[] {
  const i = sections.findIndex((s) => s.names.includes(name));
  const section = sections[i];
  if (!section) return sections;
  const index = section.names.indexOf(name);
  const adjacentSection = sections[down ? i + 1 : i - 1];
  if (down && index < section.names.length - 1) return moveTo(sections, name, section.key, section.names[index + 2]);
  if (!down && index > 0) return moveTo(sections, name, section.key, section.names[index - 1]);
  return adjacentSection
    ? moveTo(sections, name, adjacentSection.key, down ? adjacentSection.names[0] : undefined)
    : sections;
}
