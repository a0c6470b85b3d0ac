/** What is alerted on: the rules are legal, each is shown to fire and not to fire too early, names metrics that exist, and has its entry in the runbook. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parse } from 'yaml';
import { SCREENS } from '../../apps/console/src/frame/screens.js';
import { criticalAlerts } from '../../apps/coordinator/src/admin/overview/situation.js';
import { itAgainInMatrix, runsAllDatabases } from '../support/databases.js';
import { findProgram } from '../support/programs.js';
import { rules, selectorsIn } from './support/alerts.js';
import { metricsIn } from './support/dashboards.js';

const folder = new URL('../../deploy/prometheus/', import.meta.url);
const documents = new URL('../../docs/', import.meta.url);

interface RuleTest {
  readonly alert_rule_test: readonly { readonly alertname: string; readonly exp_alerts: readonly unknown[] }[];
}

const read = <Content>(name: string) => parse(readFileSync(new URL(name, folder), 'utf8')) as Content;
const testFile = read<{ tests: RuleTest[] }>('alerts.test.yml');
const tests = testFile.tests.flatMap((test) => test.alert_rule_test);

const itByPromtool = findProgram('promtool') === null ? it.skip : it;

function promtool(...args: readonly string[]): { readonly status: number | null; readonly output: string } {
  const { status, stdout, stderr } = spawnSync(findProgram('promtool') as string, args, { cwd: fileURLToPath(folder), encoding: 'utf8' });
  return { status, output: `${stdout}${stderr}` };
}

/** Writes each test to a file that loads only the rules that it asks about, because promtool evaluates all rules at every step. */
function splitTests(target: string): readonly string[] {
  const write = (name: string, content: object) => {
    writeFileSync(join(target, name), JSON.stringify(content));
    return join(target, name);
  };
  return testFile.tests.map((test, place) => {
    const own = rules.filter(({ alert }) => test.alert_rule_test.some(({ alertname }) => alertname === alert));
    const ruleFile = write(`rules-${place}.json`, { groups: [{ name: 'assent', rules: own }] });
    return write(`test-${place}.json`, { ...testFile, rule_files: [ruleFile], tests: [test] });
  });
}

describe('the alert rules', () => {
  itByPromtool('are legal, and so is the scrape configuration that loads them', () => {
    expect(promtool('check', 'config', 'prometheus.yml')).toMatchObject({ status: 0 });
  });

  (findProgram('promtool') === null ? it.skip : itAgainInMatrix)('fire when they should, and not before', () => {
    const target = mkdtempSync(join(tmpdir(), 'assent-alerts-'));
    const { status, output } = promtool('test', 'rules', ...(runsAllDatabases ? ['alerts.test.yml'] : splitTests(target)));
    rmSync(target, { recursive: true });
    expect(output).toContain('SUCCESS');
    expect(status).toBe(0);
  });

  it.each(rules.map(({ alert }) => alert))('are tested with and without the condition: %s', (alert) => {
    const own = tests.filter(({ alertname }) => alertname === alert);
    expect(own.some(({ exp_alerts }) => exp_alerts.length > 0)).toBe(true);
    expect(own.some(({ exp_alerts }) => exp_alerts.length === 0)).toBe(true);
  });

  it.each(rules.map(({ alert, ...rule }) => [alert, rule] as const))('have a severity and a link to the guide: %s', (alert, rule) => {
    expect(['critical', 'warning']).toContain(rule.labels.severity);
    const anchor = alert.toLowerCase();
    expect(rule.annotations.runbook).toBe(`docs/alerts.md#${anchor}`);
    expect(readFileSync(new URL('alerts.md', documents), 'utf8')).toMatch(new RegExp(`^#+ ${alert}$`, 'm'));
  });

  const ofCoordinators = rules.filter(({ expr }) => !/shop_|by \(service/.test(expr));
  it.each(ofCoordinators.map(({ alert, annotations }) => [alert, annotations] as const))(
    'lead to the console: %s',
    (_alert, { console }) => {
      const [, path = ''] =
        /^\{\{ \$externalLabels\.assent_console \}\}(\/[a-z]*)[^ ]*( \$labels\.participant \}\})?$/.exec(console ?? '') ?? [];
      expect(SCREENS.map((screen) => screen.path)).toContain(path);
    },
  );

  it.each(rules.map(({ alert, expr }) => [alert, expr] as const))('use existing metrics: %s', (_alert, expr) => {
    const page = readFileSync(new URL('reference/metrics.md', documents), 'utf8');
    for (const name of metricsIn(expr)) expect(page).toContain(`\`${name}\``);
  });
});

describe('what the console calls critical', () => {
  it.each(Object.entries(criticalAlerts))('raises a critical alert: %s', (kind, name) => {
    const { labels, expr } = rules.find(({ alert }) => alert === name)!;
    expect(labels.severity).toBe('critical');
    const ofProblems = selectorsIn(expr).filter((selector) => selector.startsWith('assent_problems'));
    if (ofProblems.length > 0) expect(ofProblems).toContain(`assent_problems{kind="${kind}",severity="critical"}`);
  });

  it('is all for which a rule on its problems pages', () => {
    const paging = rules.filter(({ labels, expr }) => labels.severity === 'critical' && expr.includes('assent_problems'));
    for (const { alert, expr } of paging)
      for (const [, kind] of selectorsIn(expr).map((selector) => /kind="(\w+)"/.exec(selector) ?? []))
        expect(criticalAlerts).toHaveProperty(kind!, alert);
  });
});

describe('the alarms of a node', () => {
  /** First arguments of whatever raises one; `unstorable` and `dead` only choose between codes. */
  const raised = /(?:alarm|reportFailure|quarantineAs)\(([^`)]*)/g;
  const notCodes = new Set(['unstorable', 'dead']);
  const root = fileURLToPath(new URL('../../', import.meta.url));
  const sources = ['libs/engine/src', 'apps/coordinator/src'].flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
      .filter((path) => path.endsWith('.ts') && !path.endsWith('.spec.ts'))
      .map((path) => readFileSync(join(root, folder, path), 'utf8')),
  );
  const codes = new Set(
    sources
      .flatMap((text) =>
        [...text.matchAll(raised)].flatMap(([, first = '']) => [...first.matchAll(/'([a-z]+_?[a-z_]*)'/g)].map(([, code]) => code ?? '')),
      )
      .filter((code) => !notCodes.has(code)),
  );

  it.each([...codes].sort())('are documented: %s', (code) => {
    expect(readFileSync(new URL('alerts.md', documents), 'utf8')).toContain(`\`${code}\``);
  });

  it('are found where they are raised', () => {
    for (const code of ['branch_parked', 'protocol_bug', 'flush_in_doubt', 'events_not_published', 'lost_commits'])
      expect(codes).toContain(code);
  });
});
