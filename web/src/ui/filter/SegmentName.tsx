import { useSegmentLabel, useSegments } from "./segments";

// SegmentName shows the label of a segment that a filter names.
export function SegmentName({ name }: { name: string }) {
  const segments = useSegments();
  const labelOf = useSegmentLabel(segments.data);
  return segments.isPending ? "…" : labelOf(name);
}
