import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import outlinesUrl from "world-atlas/countries-110m.json";
import { useQuery } from "../../api";
import { Button } from "../../ui";
import {
  latitudeAt,
  longitudeAt,
  projectLatitude,
  projectLongitude,
  worldSize,
  type Place,
  type Places,
} from "./places";
import { colour } from "./Plot";
import type { Column } from "./result";

/** The centre of the map in projected units, and the pixels per unit. */
interface View {
  x: number;
  y: number;
  scale: number;
}

const maxScale = 20_000;
// The outlines are accurate to tens of kilometres. On a closer view they would put harbours out at sea.
const maxOutlineScale = 8;
const maxTooltipColumns = 10;
const arrows: Record<string, [number, number]> = {
  ArrowLeft: [60, 0],
  ArrowRight: [-60, 0],
  ArrowUp: [0, 60],
  ArrowDown: [0, -60],
};

const loadOutlines = async (signal: AbortSignal) => (await (await fetch(outlinesUrl, { signal })).json()) as string;
const clamp = (value: number, min: number, max: number) => Math.min(Math.max(value, min), max);

function fit(places: Place[], width: number, height: number): View {
  const [xs, ys] = [places.map(({ x }) => x), places.map(({ y }) => y)];
  const [left, right, top, bottom] = [Math.min(...xs), Math.max(...xs), Math.min(...ys), Math.max(...ys)];
  const scale = 0.75 * Math.min(width / (right - left), height / (bottom - top));
  return {
    x: (left + right) / 2,
    y: (top + bottom) / 2,
    scale: Number.isFinite(scale) ? Math.min(scale, maxScale) : 1,
  };
}

/** Returns round numbers of degrees in a range, about 90 pixels apart. */
function gridLines(from: number, to: number, pixels: number) {
  const least = ((to - from) * 90) / pixels;
  const step = [1, 2, 5, 10].map((n) => n * 10 ** Math.floor(Math.log10(least))).find((n) => n >= least)!;
  const first = Math.ceil(from / step);
  return Array.from({ length: Math.floor(to / step) - first + 1 }, (_, i) => Number(((first + i) * step).toFixed(7)));
}

const degrees = (value: number, negative: string, positive: string) =>
  `${Math.abs(value)}°${value < 0 ? negative : value > 0 ? positive : ""}`;

interface Props {
  label: string;
  columns: Column[];
  points: Places;
  height: number;
}

/** Points on the outlines of countries. A tooltip shows the row under the pointer. */
export function MapPlot({ label, columns, points: { places, groups }, height }: Props) {
  const host = useRef<HTMLDivElement>(null);
  const [width, setWidth] = useState(600);
  const [moved, setMoved] = useState<View>();
  const [pointer, setPointer] = useState<[number, number]>();
  const outlines = useQuery(loadOutlines, []);
  useLayoutEffect(() => {
    const element = host.current!;
    const measure = () => setWidth(element.clientWidth || 1);
    measure(); // The observer first reports in the next frame, which would move the points.
    const observer = new ResizeObserver(measure);
    observer.observe(element);
    return () => observer.disconnect();
  }, []);

  const view = useMemo(() => moved ?? fit(places, width, height), [moved, places, width, height]);
  const { scale } = view;
  const left = (x: number) => (x - view.x) * scale + width / 2;
  const top = (y: number) => (y - view.y) * scale + height / 2;
  const inWorld = (units: number) => clamp(units, 0, worldSize);
  const zoom = (factor: number) => setMoved({ ...view, scale: clamp(scale * factor, height / worldSize, maxScale) });
  const pan = (dx: number, dy: number) =>
    setMoved({ scale, x: inWorld(view.x - dx / scale), y: inWorld(view.y - dy / scale) });

  // A path with round caps draws thousands of dots much faster than an element for each.
  const dots = useMemo(() => {
    const paths = groups.map(() => "");
    for (const { x, y, group } of places) paths[group] += `M${left(x).toFixed(1)} ${top(y).toFixed(1)}h0`;
    return paths;
  }, [places, view, width, height]);

  const distance = ({ x, y }: Place) => (pointer ? Math.hypot(left(x) - pointer[0], top(y) - pointer[1]) : Infinity);
  const near = places.filter((place) => distance(place) < 12).sort((a, b) => distance(a) - distance(b));
  const [halfWidth, halfHeight] = [width / 2 / scale, height / 2 / scale];
  const meridians = gridLines(longitudeAt(view.x - halfWidth), longitudeAt(view.x + halfWidth), width);
  const parallels = gridLines(
    latitudeAt(inWorld(view.y + halfHeight)),
    latitudeAt(inWorld(view.y - halfHeight)),
    1.5 * height,
  );

  function track(event: PointerEvent) {
    const box = host.current!.getBoundingClientRect();
    if (event.buttons && event.type === "pointermove") pan(event.movementX, event.movementY);
    setPointer([event.clientX - box.left, event.clientY - box.top]);
  }
  function press(event: KeyboardEvent) {
    const step = arrows[event.key];
    if (!step) return;
    event.preventDefault();
    pan(...step);
  }

  return (
    <div class="chart">
      <div class="chart-legend">
        {groups.map(
          (name, i) =>
            (name || groups.length > 1) && (
              <span key={i}>
                <i style={{ background: colour(i) }} />
                <span class="truncate">{name}</span>
              </span>
            ),
        )}
      </div>
      <div ref={host} class="query-map">
        <svg
          role="img"
          aria-label={label}
          tabindex={0}
          height={height}
          onPointerDown={track}
          onPointerMove={track}
          onPointerLeave={() => setPointer(undefined)}
          onKeyDown={press}
        >
          {scale <= maxOutlineScale && (
            <g class="query-map-land" transform={`translate(${left(0)} ${top(0)}) scale(${scale})`}>
              <rect width={worldSize} height={worldSize} />
              <path d={outlines.data} />
            </g>
          )}
          {meridians
            .filter((value) => Math.abs(value) <= 180)
            .map((value) => (
              <g key={value} transform={`translate(${left(projectLongitude(value))} 0)`}>
                <line y2={height} />
                <text x={3} y={height - 4}>
                  {degrees(value, "W", "E")}
                </text>
              </g>
            ))}
          {parallels.map((value) => (
            <g key={value} transform={`translate(0 ${top(projectLatitude(value))})`}>
              <line x2={width} />
              <text x={3} y={-3}>
                {degrees(value, "S", "N")}
              </text>
            </g>
          ))}
          {dots.map((path, i) => (
            <path
              key={i}
              class="query-map-dots"
              d={path}
              stroke-width={places.length > 500 ? 4 : 10}
              style={{ stroke: colour(i) }}
            />
          ))}
        </svg>
        <div class="row">
          <Button small icon="plus" label="Zoom in" onClick={() => zoom(2)} />
          <Button small icon="minus" label="Zoom out" onClick={() => zoom(0.5)} />
          <Button small icon="globe" label="Show all points" onClick={() => setMoved(undefined)} />
        </div>
      </div>
      {near[0] && (
        <div
          class="chart-legend query-tooltip"
          role="tooltip"
          data-side={left(near[0].x) > width / 2 ? "left" : "right"}
        >
          {near[0].row.slice(0, maxTooltipColumns).map((value, i) => (
            <span key={i}>
              <span class="truncate grow">{columns[i]!.name}</span>
              <b class="truncate">{value?.slice(0, 100) ?? "NULL"}</b>
            </span>
          ))}
          {near.length > 1 && <span>and {near.length - 1} more here</span>}
        </div>
      )}
    </div>
  );
}
