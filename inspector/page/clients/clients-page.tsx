/** The Clients view: the output of `quoratectl top`, `usage`, `locks`, `tasks` and `workflows`. */
import { useState } from 'react';
import { ThemeButton, Title } from '../title.js';
import { Notes, Panel, PrefixField, Table, Trouble, usePoll } from './panel.js';
import { WorkPanel } from './work-panel.js';

export function ClientsPage() {
  const [prefix, setPrefix] = useState('');
  const field = <PrefixField label="Prefix of the locks" prefix={prefix} setPrefix={setPrefix} />;
  return (
    <>
      <header>
        <div className="head">
          <Title current="clients" />
          <span className="space" />
          <ThemeButton />
        </div>
      </header>
      <main className="clients">
        <WorkPanel />
        <TablesPanel title="Locks and elections" command="locks" prefix={prefix} field={field} />
        <TablesPanel title="Load" command="top" />
        <TablesPanel title="Limits" command="usage" />
      </main>
    </>
  );
}

interface Props {
  readonly title: string;
  readonly command: 'top' | 'usage' | 'locks';
  readonly prefix?: string;
  readonly field?: React.ReactNode;
}

function TablesPanel({ prefix = '', ...frame }: Props) {
  const reading = usePoll(frame.command, { prefix });
  const { tables = [], notes = [] } = reading.result ?? {};
  return (
    <Panel {...frame}>
      <Trouble {...reading} />
      {tables.map((table, i) => (
        <Table key={i} {...table} />
      ))}
      <Notes notes={notes} />
    </Panel>
  );
}
