// News is what a node's stream tells: that a record has changed, from which mark on it tells of that, or
// "missed": anything may have changed.
export type News = { entity: string; id: string } | { since: string } | "missed";

// listen passes on what the stream at a URL tells until it is stopped, also after the node was away. Who is
// late takes over from another listener.
export async function listen(
  url: string,
  signal: AbortSignal,
  hear: (news: News) => void,
  late = false,
): Promise<void> {
  for (let missed = late; !signal.aborted; missed = true) {
    const source = new EventSource(url);
    source.addEventListener("ready", (event) => hear(missed ? "missed" : { since: event.lastEventId }));
    source.addEventListener("change", (event) => hear(JSON.parse(event.data)));
    for (const last of ["reload", "ended"]) source.addEventListener(last, () => hear("missed"));
    await new Promise((ended) => {
      signal.onabort = ended;
      source.onerror = () => {
        source.close(); // left to itself it would come back with its first mark, and be told to reload for ever
        setTimeout(ended, 3_000);
      };
    });
    source.close();
  }
}

// A Gap notices changes that fell between a page's first reads and the start of its stream, by their marks.
export class Gap {
  private oldest?: string;
  private stream?: { since: string; missed: () => void };

  // read takes the headers of an answer to a GET.
  read(headers: Headers) {
    const mark = headers.get("Tradepost-Mark");
    if (mark && (!this.oldest || before(mark, this.oldest))) this.oldest = mark;
    this.check();
  }

  // watch calls missed once if an answer, past or still on its way, is older than the stream.
  watch(since: string, missed: () => void) {
    this.stream = { since, missed };
    this.check();
  }

  private check() {
    if (!this.stream || !this.oldest || !before(this.oldest, this.stream.since)) return;
    this.stream.missed();
    this.stream = undefined;
  }
}

// before compares marks of one node: timeline.rev.node.seq.
const before = (a: string, b: string) => a.localeCompare(b, "en", { numeric: true }) < 0;

export const gap = new Gap();
