/** The root component of the operator console: the layout shared by all screens, and the routes that map URLs to screens. */
import { type ComponentType, lazy, Suspense } from 'react';
import { Link, Route, Router, Switch } from 'wouter';
import { useOutage, useReloadForOtherUser } from './data/live.js';
import { consoleUrl, session } from './data/server.js';
import { useShared } from './data/shared-value.js';
import { LostConnection } from './frame/lost-connection.js';
import { usePageTop } from './frame/page-top.js';
import { Shortcuts } from './frame/shortcuts.js';
import { SignIn, SigningOut } from './frame/sign-in.js';
import { TopBar } from './frame/top-bar.js';
import type * as OnDemand from './on-demand.js';
import { ConfirmDialogHost } from './parts/open-dialog.js';
import { NowScreen } from './screens/now/now.js';
import { TransactionScreen } from './screens/transaction/transaction.js';
import { TransactionsScreen } from './screens/transactions/transactions.js';

/** The script can be missing because the coordinator is down, or has been upgraded since the page was loaded. */
const NotLoaded = () => <p className="panel note">This screen could not be loaded. Reload the page.</p>;

const onDemand = (name: keyof typeof OnDemand) =>
  lazy<ComponentType<{ readonly name?: string | undefined }>>(async () => ({
    default: (await import('./on-demand.js').catch(() => null))?.[name] ?? NotLoaded,
  }));

const [ActivityScreen, FlowsScreen] = [onDemand('ActivityScreen'), onDemand('FlowsScreen')];
const [SettingsScreen, PlaygroundScreen] = [onDemand('SettingsScreen'), onDemand('PlaygroundScreen')];
const ParticipantsScreen = onDemand('ParticipantsScreen');

export function App() {
  const state = useShared(session);
  if (state === 'refused') return <SignIn />;
  if (state === 'ending') return <SigningOut />;
  return (
    <Router base={consoleUrl.pathname.replace(/\/$/, '')}>
      <a className="skip" href="#main">
        Skip to the content
      </a>
      <TopBar />
      <LostConnection />
      <Screens />
      <ConfirmDialogHost />
      <Shortcuts />
    </Router>
  );
}

function Screens() {
  const isLost = useOutage() !== null;
  usePageTop();
  useReloadForOtherUser();
  return (
    <main id="main" tabIndex={-1} className={isLost ? 'stale' : undefined}>
      <Suspense>
        <Switch>
          <Route path="/" component={NowScreen} />
          <Route path="/flows">
            <FlowsScreen />
          </Route>
          <Route path="/transactions" component={TransactionsScreen} />
          <Route path="/transactions/:gid">{({ gid }) => <TransactionScreen key={gid} gid={gid} />}</Route>
          <Route path="/participants/:name?">{({ name }) => <ParticipantsScreen name={name} />}</Route>
          <Route path="/activity">
            <ActivityScreen />
          </Route>
          <Route path="/settings">
            <SettingsScreen />
          </Route>
          <Route path="/playground">
            <PlaygroundScreen />
          </Route>
          <Route>
            <h1>Page not found</h1>
            <p>
              <Link href="/">Go to Now</Link>
            </p>
          </Route>
        </Switch>
      </Suspense>
    </main>
  );
}
