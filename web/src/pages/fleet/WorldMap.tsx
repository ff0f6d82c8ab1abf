import { i18n } from "@lingui/core";
import { ActionIcon, Box, Group } from "@mantine/core";
import { useState } from "react";
import type { FleetNode } from "../../api/fleet";
import { healthOf, isOffline, upstreamOf } from "./health";
import { coastlines, fitView, height, maxZoom, type PlacedMarker, placeMarkers, width } from "./world";

const markerRadius = 9; // marker radius at zoom 1

type PlacedNode = PlacedMarker<FleetNode>;

interface Props {
  nodes: FleetNode[];
  currentNode?: FleetNode;
  selected?: number;
  onSelect: (node: number) => void;
}

// WorldMap shows node locations and their upstream connections. The table on FleetPage presents the same
// information as text.
export function WorldMap({ nodes, currentNode, selected, onSelect }: Props) {
  const fitted = fitView(nodes);
  const [zoom = fitted.zoom, setZoom] = useState<number>();
  const markers = placeMarkers(nodes, (2.3 * markerRadius) / zoom);
  const focus = zoom > fitted.zoom ? selected : undefined; // a selection does not move a map that shows every node
  const middle = markers.find((m) => m.node.node === focus)?.city ?? fitted.center;
  const [w, h] = [width / zoom, height / zoom];
  const left = Math.min(Math.max(middle[0] - w / 2, 0), width - w);
  const top = Math.min(Math.max(middle[1] - h / 2, 0), height - h);
  return (
    <Box pos="relative">
      <svg
        viewBox={`${left} ${top} ${w} ${h}`}
        width="100%"
        role="img"
        aria-label={i18n.t("Map of nodes. The table below has the same information.")}
      >
        <path d={coastlines} fill="var(--mantine-color-default-border)" />
        {markers.map((m) => (
          <UpstreamLine
            key={m.node.node}
            from={m}
            to={markers.find((o) => o.node === upstreamOf(m.node, nodes))}
            zoom={zoom}
          />
        ))}
        {markers.map((m) => (
          <Marker
            key={m.node.node}
            marker={m}
            currentNode={currentNode}
            zoom={zoom}
            selected={m.node.node === selected}
            onSelect={onSelect}
          />
        ))}
      </svg>
      <Group pos="absolute" top={8} right={8} gap={4}>
        <ActionIcon
          variant="default"
          aria-label={i18n.t("Zoom in")}
          disabled={zoom >= maxZoom}
          onClick={() => setZoom(zoom * 2)}
        >
          +
        </ActionIcon>
        <ActionIcon
          variant="default"
          aria-label={i18n.t("Zoom out")}
          disabled={zoom <= 1}
          onClick={() => setZoom(zoom / 2)}
        >
          −
        </ActionIcon>
      </Group>
    </Box>
  );
}

function UpstreamLine({ from, to, zoom }: { from: PlacedNode; to?: PlacedNode; zoom: number }) {
  if (!to) return null;
  const { node } = from;
  const connected = node.reachability === "reachable" && !isOffline(node);
  const failureColor = node.reachability === "unknown" ? "gray" : "red";
  const rtt = node.report?.upstream_rtt_ms;
  const [x, y] = [(from.position[0] + to.position[0]) / 2, (from.position[1] + to.position[1]) / 2];
  const fitsLabel = Math.hypot(from.position[0] - to.position[0], from.position[1] - to.position[1]) * zoom > 60;
  return (
    <g>
      <line
        x1={from.position[0]}
        y1={from.position[1]}
        x2={to.position[0]}
        y2={to.position[1]}
        stroke={connected ? "var(--mantine-primary-color-filled)" : `var(--mantine-color-${failureColor}-filled)`}
        strokeWidth={1.5 / zoom}
        strokeDasharray={connected ? undefined : `${5 / zoom} ${4 / zoom}`}
      />
      {fitsLabel && connected && rtt !== undefined && (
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

function Marker(props: {
  marker: PlacedNode;
  currentNode?: FleetNode;
  zoom: number;
  selected: boolean;
  onSelect: (node: number) => void;
}) {
  const { marker, zoom } = props;
  const { node, position: at, city } = marker;
  const health = healthOf(node, props.currentNode);
  const isRelay = node.role === "replica" && node.sync_address;
  const shape = {
    fill: `var(--map-${health.color})`,
    stroke: props.selected ? "var(--mantine-color-text)" : "var(--mantine-color-body)",
    strokeWidth: 2 / zoom,
  };
  const r = markerRadius / zoom;
  return (
    // biome-ignore lint/a11y/noStaticElementInteractions: the table has a button for it
    <g onClick={() => props.onSelect(node.node)} cursor="pointer">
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
        <circle cx={at[0]} cy={at[1]} r={isRelay ? r * 1.3 : r} {...shape} />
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
