/** Small charts of recent activity, most of them with one value for each of the last 60 minutes. */
import type { CallMinutes, Minutes } from '../data/types.js';
import type { Tone } from './tones.js';

const MINUTES = 60;
const HEIGHT = 24;

interface SparkProps {
  readonly label: string;
  readonly values: Minutes;
  readonly tone: Tone;
  /** The minute (0 to 59) in which a problem began, which is marked with a vertical line, or `null` for no line. */
  readonly mark: number | null;
}

export function Spark({ label, values, tone, mark }: SparkProps) {
  const high = Math.max(1, ...values.map((value) => value ?? 0)) * 1.08;
  const points = values.map((value, minute) => `${minute},${(30 - (28 * (value ?? 0)) / high).toFixed(1)}`).join(' ');
  return (
    <svg className="spark" data-tone={tone} viewBox={`0 0 ${MINUTES - 1} 31`} preserveAspectRatio="none" role="img" aria-label={label}>
      <polygon points={`0,31 ${points} ${values.length - 1},31`} />
      <polyline points={points} />
      {mark !== null && <line x1={mark} x2={mark} y1="0" y2="31" />}
    </svg>
  );
}

/** Draws a stacked bar for each minute: calls that got a response (including rejections) at the bottom, and failed calls on top. */
export function CallBars({ name, calls }: { readonly name: string; readonly calls: CallMinutes | undefined }) {
  const bars = (calls?.answered ?? []).map((answered, minute) => {
    return { good: answered + (calls?.refused[minute] ?? 0), failed: calls?.failed[minute] ?? 0 };
  });
  const failures = bars.reduce((sum, { failed }) => sum + failed, 0);
  return <Bars label={`Calls to ${name} in the last hour: ${failures === 0 ? 'none' : failures} failed`} bars={bars} />;
}

interface BarsProps {
  readonly label: string;
  readonly bars: readonly { readonly good: number; readonly failed: number }[];
}

export function Bars({ label, bars }: BarsProps) {
  const high = Math.max(1, ...bars.map(({ good, failed }) => good + failed));
  const width = Math.max(1, bars.length);
  return (
    <svg className="bars" viewBox={`0 0 ${width} ${HEIGHT}`} preserveAspectRatio="none" role="img" aria-label={label}>
      <rect className="ground" y={HEIGHT - 0.6} width={width} height="0.6" />
      {[...bars.entries()].map(([x, { good, failed }]) => {
        const below = ((HEIGHT - 1) * good) / high;
        // If more than 2 % failed, the red part has a minimum height, so that it is visible in a short bar.
        const above = failed === 0 ? 0 : Math.max(failed > good / 50 ? 5 : 0.2, ((HEIGHT - 1) * failed) / high);
        const top = Math.max(0, HEIGHT - below - above);
        return (
          <g key={x}>
            {good > 0 && <rect className="ok" x={x} width="0.72" y={HEIGHT - below} height={below} />}
            {failed > 0 && <rect className="failed" x={x} width="0.72" y={top} height={above} />}
          </g>
        );
      })}
    </svg>
  );
}
