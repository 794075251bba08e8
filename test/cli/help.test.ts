/** The help of every command fits a terminal, names the kind of each value, and has examples that parse. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { parseArgs } from 'node:util';
import type { Command } from 'commander';
import { variableOptions } from '../../cli/check-variables.js';
import { commands } from '../../cli/commands.js';
import { etcdFlags } from '../../cli/quorate-etcd/flags.js';
import { readCommandLine as readEtcdLine } from '../../cli/quorate-etcd/settings.js';
import { helpText } from '../../cli/quorate-etcd/usage.js';
import { readCommandLine } from '../../cli/quoratectl/command-line/arguments.js';
import { usageOf } from '../../cli/quoratectl/output/usage.js';
import { buildProgram } from '../../cli/quoratectl/program.js';
import { type Options, resolveOptions } from '../../server/config/config.js';
import { nodeSettings, serveOptions } from '../../server/options/node-options.js';
import { outputOf, quorate } from '../support/programs.js';

const printedBy = (...words: string[]) => outputOf(quorate(words));

function checkLayout(page: string): void {
  const wrong = page.split('\n').filter((line) => line.length > 100 || /\s$|\t|undefined/.test(line));
  assert.deepEqual(wrong, []);
  assert.doesNotMatch(page, /^ {2}(-\w, )?--\S+ \[?<(value|string|int)s?>/m);
}

const flagsIn = (page: string): string[] =>
  [...page.matchAll(/^ {2}(?:-\w, )?--([\w-]+)(?= [ <[]|$)/gm)].map(([, flag = '']) => flag).sort();

/** The words of each example, after those of `program` and before a redirection. */
const examplesIn = (page: string, program: string): string[][] =>
  [...page.matchAll(new RegExp(`^ {2}${program}( .*?)?(?: [<>] .*)?$`, 'gm'))].map(([, line = '']) =>
    line.split(' ').slice(1),
  );

function readExample(args: string[], options: Options, allowPositionals: boolean) {
  const types = Object.entries(options).map(
    ([flag, { kind }]) => [flag, { type: kind.placeholder === undefined ? 'boolean' : 'string' }] as const,
  );
  const { values } = parseArgs({ args, options: Object.fromEntries(types), allowPositionals });
  const flags = Object.fromEntries(Object.entries(values).map(([flag, value]) => [flag, String(value)]));
  return { flags, environment: {} };
}

describe('quorate', () => {
  test('lists its commands', async () => {
    const page = await printedBy('--help');
    checkLayout(page);
    for (const name of [...Object.keys(commands), 'version'])
      assert.match(page, new RegExp(`^ {2}${name} +[A-Z]`, 'm'));
  });

  test('suggests up and serve for start', async () => {
    const { code, stderr } = await quorate(['start']);
    assert.notEqual(code, 0);
    assert.match(stderr, /unknown command 'start'\n\(Did you mean up, .* or serve, /);
  });

  for (const [name, { load, argument, essential }] of Object.entries(commands)) {
    test(name, async () => {
      const [page, { options }] = await Promise.all([printedBy(name, '--help'), load()]);
      checkLayout(page);
      assert.deepEqual(flagsIn(page), Object.keys({ ...options, ...variableOptions }).sort());
      for (const [flag, { kind }] of Object.entries(options)) assert.ok(kind.placeholder ?? kind.alone, flag);
      const top = flagsIn(/^Flags:\n(.+\n)+/m.exec(page)?.[0] ?? '');
      assert.ok(essential.every((flag) => top.includes(flag)) && top.length <= 12, top.join());

      const examples = examplesIn(page, `quorate ${name}`);
      assert.ok(examples.length >= 2 && page.indexOf('Examples:') < page.indexOf('Flags:'));
      for (const words of examples) {
        const given = readExample(words, options, argument !== undefined);
        resolveOptions(options, given);
        if (name === 'serve') nodeSettings(resolveOptions(serveOptions, given));
      }
    });
  }
});

test("quorate-etcd has a line for each of etcd's flags", () => {
  const page = helpText();
  checkLayout(page);
  assert.deepEqual([...flagsIn(page), 'h'].sort(), [...etcdFlags.keys()].sort());
  assert.equal(examplesIn(page, 'quorate-etcd').map(readEtcdLine).length, 2);
});

test('quoratectl', () => {
  const program = buildProgram();
  const withSubcommands = (command: Command): Command[] => [command, ...command.commands.flatMap(withSubcommands)];
  for (const command of withSubcommands(program)) {
    const page = usageOf(command, program);
    checkLayout(page);
    assert.match(command.description(), /^[A-Z][a-z]*[^s ] .*[^.]$/, 'an imperative without a period');
    for (const option of command.options)
      assert.equal(flagsIn(page).includes(option.name()), !option.hidden, option.flags);
    for (const words of examplesIn(page, 'quoratectl')) readCommandLine(program, words);
  }
});

test('the most used commands of quoratectl show an example of their own', () => {
  const program = buildProgram();
  const names = 'get,put,del,ls,watch,txn,lock,lease grant,member list,endpoint status,snapshot save,doctor';
  for (const name of names.split(',')) {
    const { command } = readCommandLine(program, name.split(' '));
    assert.notDeepEqual(examplesIn(usageOf(command, program), `quoratectl ${name}`), [], name);
  }
});
