/** Names the edits that `install.sh` will not apply, and those that it will replace. It shows no secret. */
import { listed } from '../../../common/text/amounts.js';
import { environmentName } from '../../../server/config/config.js';
import { readLimitsFile } from '../../../server/options/limits-file.js';
import type { Installation } from './installation.js';

/** Throws if the node would refuse the new limits. */
export function differences(installation: Installation): readonly string[] {
  const { machine, name, newSettings, variables, changedElsewhere } = installation;
  const notes = [...keptSettings(installation), ...changedLimits(installation)];
  for (const flag of Object.keys(newSettings).filter((each) => each in variables)) {
    notes.push(`Warning: ${environmentName(flag)} in ${machine.shown(`${name}.env`)} overrides the new ${flag}.`);
  }
  if (changedElsewhere.length > 0) {
    notes.push(`Warning: this folder is outdated. Another copy has changed ${listed(changedElsewhere)} here.`);
  }
  return notes;
}

function keptSettings(installation: Installation): readonly string[] {
  const { machine, folder, configFile, newSettings } = installation;
  const wanted = installation.flagsIn(folder);
  const kept = { ...installation.flagsIn(machine), ...newSettings };
  // The scripts set initial-cluster-state in each place, at different times.
  const flags = Object.keys({ ...wanted, ...kept }).filter(
    (flag) => flag !== 'initial-cluster-state' && (wanted[flag] ?? '') !== (kept[flag] ?? ''),
  );
  if (flags.length === 0) return [];
  return [
    `Keeping ${machine.shown(configFile)}, although the file in this folder differs in ${listed(flags)}. ` +
      'To apply an edit of the folder, make it here too, and restart the node.',
  ];
}

function changedLimits({ flagsBefore, flagsAfter }: Installation): readonly string[] {
  const { 'limits-file': installed } = flagsBefore;
  const { 'limits-file': next } = flagsAfter;
  if (!next || next === installed) return [];
  const after = limitsIn(next);
  try {
    const before = installed === undefined ? [] : [...limitsIn(installed)];
    return before
      .filter(([limit, value]) => after.get(limit) !== value)
      .map(([limit, value]) => `Changing ${limit} from ${value} to ${after.get(limit) ?? 'unset'}.`);
  } catch {
    return []; // a broken file may be replaced
  }
}

function limitsIn(file: string): ReadonlyMap<string, number | undefined> {
  const { prefixes, users } = readLimitsFile(file);
  const limits = [...prefixes, ...users.values()].flatMap(({ pattern, values }) =>
    Object.entries(values).map(([limit, value]) => [`${limit} of ${pattern}`, value] as const),
  );
  return new Map(limits);
}
