import { Link } from "../../app/router";
import type { Finding } from "../../gen/runnel/v1/doctor_pb";
import { Badge } from "../../ui";
import { sentence } from "./diagnosis";
import "./findings.css";

export interface Issue {
  tone: "ok" | "warn" | "bad";
  title: string;
  remedy: string;
  to?: string | undefined;
}

const LABELS = { bad: "Failure", warn: "Warning", ok: "Passed" };
const ORDER = { bad: 0, warn: 1, ok: 2 };

export function issueOf({ result, seen, remedy }: Finding): Issue {
  const tone = result === "ok" ? "ok" : result === "warn" ? "warn" : "bad";
  return { tone, title: sentence(seen), remedy: sentence(remedy) };
}

/** Lists issues with the worst first. */
export function Findings({ label, issues }: { label: string; issues: Issue[] }) {
  return (
    <ul class="findings" aria-label={label}>
      {[...issues]
        .sort((a, b) => ORDER[a.tone] - ORDER[b.tone])
        .map(({ tone, title, remedy, to }, index) => (
          <li key={index}>
            <Badge tone={tone}>{LABELS[tone]}</Badge>
            <div>
              {to ? <Link to={to}>{title}</Link> : title}
              {remedy && <p class="muted">{remedy}</p>}
            </div>
          </li>
        ))}
    </ul>
  );
}
