/** Draws plots for the pages with measured figures. The same figures give the same bytes. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Only reports draw plots, so they fetch these packages themselves, and no other installation has to. */
const PACKAGES = ['vega@6.4.0', 'vega-lite@6.5.0'];

export interface Point {
  readonly name: string;
  /** Points of a group have a colour and a shape. */
  readonly group: string;
  readonly value: number;
}

/** An SVG with a line for each name, in the order given, and a logarithmic scale that is called `unit`. */
export function drawPoints(unit: string, points: readonly Point[]): string {
  const groups = { field: 'group', type: 'nominal', sort: null, title: null } as const;
  const marks = {
    data: { values: points.filter(({ value }) => value > 0) },
    mark: { type: 'point', filled: true, size: 70, opacity: 1 },
    encoding: {
      x: { field: 'value', type: 'quantitative', title: unit, scale: { type: 'log' }, axis: { format: ',', tickCount: 5 } },
      y: { field: 'name', type: 'nominal', title: null, sort: null, axis: { grid: true, labelLimit: 400 } },
      color: { ...groups, legend: { orient: 'top' } },
      shape: groups,
    },
  };
  return render({ background: 'white', padding: 12, width: 560, height: { step: 20 }, layer: [marks] });
}

/** Installs Vega in a temporary folder, and converts a Vega-Lite specification with its command-line tool. */
function render(specification: object): string {
  const cwd = mkdtempSync(join(tmpdir(), 'assent-plot-'));
  try {
    execFileSync('npm', ['install', '--prefix', cwd, '--ignore-scripts', '--no-audit', '--no-fund', ...PACKAGES], { cwd });
    writeFileSync(join(cwd, 'plot.json'), JSON.stringify(specification));
    const svg = execFileSync(process.execPath, ['node_modules/.bin/vl2svg', 'plot.json'], { cwd, encoding: 'utf8' });
    return `${svg.trimEnd()}\n`;
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}
