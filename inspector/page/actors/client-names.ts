/** The feed calls clients by aliases. A browser that may read keys gets their names from the inspector's server. */
import { useEffect, useState } from 'react';
import { call } from '../keys/live.js';
import type { View } from '../view.js';
import { summariesOf } from './status.js';

/** Returns a function that maps an alias to the client's name. Without the permission, it returns the alias. */
export function useClientNames({ members }: View): (alias: string) => string {
  const [names, setNames] = useState<ReadonlyMap<string, string>>(new Map());
  const [isDenied, setDenied] = useState(false);
  const watchers = [...members.values()].flatMap((member) => summariesOf(member).watchHub?.slowest ?? []);
  const aliases = new Set(watchers.map(({ client }) => client));
  const unknown = [...aliases].filter((alias) => !names.has(alias)).sort();
  const wanted = isDenied ? '' : unknown.join();
  useEffect(() => {
    if (wanted === '') return;
    void call('clientNames', {}).then((answer) => {
      if (answer.ok) setNames(new Map(answer.result));
      else setDenied(answer.code === 'PermissionDenied');
    });
  }, [wanted]);
  return (alias) => names.get(alias) ?? alias;
}
