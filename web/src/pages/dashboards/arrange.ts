// positionBefore returns the position for a card inserted before the card at the given index.
export function positionBefore(cards: { position: string }[], index: number): number {
  const previousPosition = index > 0 ? Number(cards[index - 1]?.position) : undefined;
  const nextPosition = index < cards.length ? Number(cards[index]?.position) : undefined;
  if (previousPosition === undefined) return (nextPosition ?? 1) - 1;
  return nextPosition === undefined ? previousPosition + 1 : Number(((previousPosition + nextPosition) / 2).toFixed(6));
}
