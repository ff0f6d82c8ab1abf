// between is a place for what shall stand before the card at an index.
export function between(cards: { place: string }[], at: number): number {
  const before = at > 0 ? Number(cards[at - 1]?.place) : undefined;
  const after = at < cards.length ? Number(cards[at]?.place) : undefined;
  if (before === undefined) return (after ?? 1) - 1;
  return after === undefined ? before + 1 : Number(((before + after) / 2).toFixed(6));
}
