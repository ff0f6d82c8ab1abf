import { i18n } from "@lingui/core";
import { ActionIcon, Box, Group } from "@mantine/core";
import { useState } from "react";
import type { FleetNode } from "../../api/fleet";
import type { Point } from "./cities";
import { aboveOf, healthOf } from "./health";
import { coasts, height, type Placed, placed, width } from "./world";

const size = 9; // radius of a mark, as it is seen without zoom
const closest = 8;

type Mark = Placed<FleetNode>;

interface Props {
  nodes: FleetNode[];
  here?: FleetNode;
  chosen?: number;
  onChoose: (node: number) => void;
}

// WorldMap shows where nodes are, and by which lines they hang together. The table says the same.
export function WorldMap({ nodes, here, chosen, onChoose }: Props) {
  const [zoom, setZoom] = useState(1);
  const marks = placed(nodes, (2.3 * size) / zoom);
  const middle = marks.find((m) => m.node.node === chosen)?.city ?? centre(marks.map((m) => m.city));
  const [w, h] = [width / zoom, height / zoom];
  const left = Math.min(Math.max(middle[0] - w / 2, 0), width - w);
  const top = Math.min(Math.max(middle[1] - h / 2, 0), height - h);
  return (
    <Box pos="relative">
      <svg
        viewBox={`${left} ${top} ${w} ${h}`}
        width="100%"
        role="img"
        aria-label={i18n.t("Map of the nodes; the table below says the same")}
      >
        <path d={coasts} fill="var(--mantine-color-default-border)" />
        {marks.map((m) => (
          <Line key={m.node.node} from={m} to={marks.find((o) => o.node === aboveOf(m.node, nodes))} zoom={zoom} />
        ))}
        {marks.map((m) => (
          <Spot
            key={m.node.node}
            mark={m}
            here={here}
            zoom={zoom}
            chosen={m.node.node === chosen}
            onChoose={onChoose}
          />
        ))}
      </svg>
      <Group pos="absolute" top={8} right={8} gap={4}>
        <ActionIcon
          variant="default"
          aria-label={i18n.t("Closer")}
          disabled={zoom >= closest}
          onClick={() => setZoom(zoom * 2)}
        >
          +
        </ActionIcon>
        <ActionIcon
          variant="default"
          aria-label={i18n.t("Farther")}
          disabled={zoom <= 1}
          onClick={() => setZoom(zoom / 2)}
        >
          −
        </ActionIcon>
      </Group>
    </Box>
  );
}

function Line({ from, to, zoom }: { from: Mark; to?: Mark; zoom: number }) {
  if (!to) return null;
  const { node } = from;
  const up = node.role === "master" ? !node.silent : node.vitals?.connected && !node.silent;
  const rtt = node.vitals?.above_ms;
  const [x, y] = [(from.at[0] + to.at[0]) / 2, (from.at[1] + to.at[1]) / 2];
  const long = Math.hypot(from.at[0] - to.at[0], from.at[1] - to.at[1]) * zoom > 60;
  return (
    <g>
      <line
        x1={from.at[0]}
        y1={from.at[1]}
        x2={to.at[0]}
        y2={to.at[1]}
        stroke={up ? "var(--mantine-primary-color-filled)" : "var(--mantine-color-red-filled)"}
        strokeWidth={1.5 / zoom}
        strokeDasharray={up ? undefined : `${5 / zoom} ${4 / zoom}`}
      />
      {long && up && rtt !== undefined && (
        <text
          x={x}
          y={y - 4 / zoom}
          fontSize={12 / zoom}
          textAnchor="middle"
          fill="var(--mantine-color-text)"
          stroke="var(--mantine-color-body)"
          strokeWidth={3 / zoom}
          paintOrder="stroke"
        >
          {i18n.t("{ms} ms", { ms: Math.round(rtt) })}
        </text>
      )}
    </g>
  );
}

function Spot(props: {
  mark: Mark;
  here?: FleetNode;
  zoom: number;
  chosen: boolean;
  onChoose: (node: number) => void;
}) {
  const { mark, zoom } = props;
  const { node, at, city } = mark;
  const health = healthOf(node, props.here);
  const relay = node.role === "replica" && node.sync_address;
  const shape = {
    fill: `var(--map-${health.color})`,
    stroke: props.chosen ? "var(--mantine-color-text)" : "var(--mantine-color-body)",
    strokeWidth: 2 / zoom,
  };
  const r = size / zoom;
  return (
    // biome-ignore lint/a11y/noStaticElementInteractions: the table has a button for it
    <g onClick={() => props.onChoose(node.node)} cursor="pointer">
      <title>{`${node.site}: ${health.text}`}</title>
      <line
        x1={city[0]}
        y1={city[1]}
        x2={at[0]}
        y2={at[1]}
        stroke="var(--mantine-color-text)"
        strokeWidth={0.5 / zoom}
      />
      {node.role === "master" ? (
        <rect x={at[0] - r} y={at[1] - r} width={2 * r} height={2 * r} rx={r / 4} {...shape} />
      ) : (
        <circle cx={at[0]} cy={at[1]} r={relay ? r * 1.3 : r} {...shape} />
      )}
      <text
        x={at[0]}
        y={at[1] + 4 / zoom}
        textAnchor="middle"
        fontSize={11 / zoom}
        fontWeight={700}
        fill="var(--map-sign)"
      >
        {health.sign}
      </text>
    </g>
  );
}

const centre = (points: Point[]): Point => {
  const middle = (i: 0 | 1) => {
    const all = points.map((p) => p[i]);
    return all.length ? (Math.min(...all) + Math.max(...all)) / 2 : 0;
  };
  return [middle(0), middle(1)];
};
