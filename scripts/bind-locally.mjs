/**
 * Makes a compiled Node add-on prefer its own C++ symbols to Node's.
 *
 * The `rocksdb` package's Linux binary carries an old libstdc++'s templates (it compiles a std::regex while it is
 * loaded). Node.js exports newer templates of the same names, the dynamic linker takes those, and the process aborts
 * with std::bad_alloc. The mark DT_SYMBOLIC in the file's dynamic section tells the linker to look in the file itself
 * first. The linker that made the file left spare entries there, so that nothing moves.
 */
import { Buffer } from 'node:buffer';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';

const ELF64_LITTLE_ENDIAN = Buffer.from([0x7f, 0x45, 0x4c, 0x46, 2, 1]);
const PT_DYNAMIC = 2;
const DT_NULL = 0n;
const DT_SYMBOLIC = 16n;
const ENTRY_BYTES = 16;

/** Marks the ready-made Linux binaries in a package's folder; true when one for this processor carries the mark now. */
export function bindPrebuilds(folder) {
  const prebuilds = join(folder, 'prebuilds');
  if (!existsSync(prebuilds)) return false;
  let bound = false;
  for (const machine of readdirSync(prebuilds).filter((name) => name.startsWith('linux-'))) {
    for (const name of readdirSync(join(prebuilds, machine)).filter((each) => each.endsWith('.node'))) {
      const isMarked = bindLocally(join(prebuilds, machine, name));
      if (isMarked && machine === `linux-${process.arch}`) bound = true;
    }
  }
  return bound;
}

/**
 * Calls `load` so that it gets a marked binary. Yarn ignores the marked package that Quorate brings along, and installs
 * the published one. An installation may be read-only, so a copy is marked, which ROCKSDB_PREBUILD leads to.
 */
export async function loadBound(folder, load) {
  const machine = join('prebuilds', `linux-${process.arch}`);
  const isOwnBuild = existsSync(join(folder, 'build', 'Release')) || process.env.ROCKSDB_PREBUILD;
  if (process.platform !== 'linux' || isOwnBuild || !existsSync(join(folder, machine))) return load();
  const names = readdirSync(join(folder, machine));
  const files = names.map((name) => ({ name, bytes: readFileSync(join(folder, machine, name)) }));
  if (!files.map(({ bytes }) => mark(bytes)).includes('now')) return load();
  const copy = mkdtempSync(join(tmpdir(), 'quorate-rocksdb-'));
  try {
    mkdirSync(join(copy, machine), { recursive: true });
    for (const { name, bytes } of files) writeFileSync(join(copy, machine, name), bytes);
    process.env.ROCKSDB_PREBUILD = copy;
    return await load();
  } finally {
    delete process.env.ROCKSDB_PREBUILD;
    rmSync(copy, { recursive: true });
  }
}

/** True when the file carries the mark now; false, and nothing done, when it is no such file or has no spare entry. */
export function bindLocally(path) {
  const file = readFileSync(path);
  const since = mark(file);
  if (since !== 'now') return since === 'before';
  // Not in place: a running process may have the file mapped.
  const marked = `${path}.${process.pid}`;
  writeFileSync(marked, file, { mode: 0o755 });
  renameSync(marked, path);
  return true;
}

/** Marks a file's bytes. Returns since when they carry the mark: 'before', 'now' or 'never'. */
function mark(file) {
  if (!file.subarray(0, ELF64_LITTLE_ENDIAN.length).equals(ELF64_LITTLE_ENDIAN)) return 'never';
  const section = dynamicSection(file);
  if (section === undefined) return 'never';
  for (let at = section.from; at + 2 * ENTRY_BYTES <= section.to; at += ENTRY_BYTES) {
    const tag = file.readBigUInt64LE(at);
    if (tag === DT_SYMBOLIC) return 'before';
    if (tag !== DT_NULL) continue;
    // The entry after it has to be the end of the list now.
    if (file.readBigUInt64LE(at + ENTRY_BYTES) !== DT_NULL) return 'never';
    file.writeBigUInt64LE(DT_SYMBOLIC, at);
    file.writeBigUInt64LE(0n, at + 8);
    return 'now';
  }
  return 'never';
}

function dynamicSection(file) {
  const headers = Number(file.readBigUInt64LE(32));
  const headerBytes = file.readUInt16LE(54);
  const count = file.readUInt16LE(56);
  for (let at = headers; at < headers + count * headerBytes; at += headerBytes) {
    if (file.readUInt32LE(at) !== PT_DYNAMIC) continue;
    const from = Number(file.readBigUInt64LE(at + 8));
    return { from, to: from + Number(file.readBigUInt64LE(at + 32)) };
  }
  return undefined;
}
