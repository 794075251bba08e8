/**
 * An import of node:util opens `process.stderr` to choose colours, which makes a shared pipe non-blocking. Imports
 * run before the program can replace that stream, so this loads the module without it.
 */
const stderr = Object.getOwnPropertyDescriptor(process, 'stderr');
Object.defineProperty(process, 'stderr', { value: {} });
Object.values(process.getBuiltinModule('node:util'));
Object.defineProperty(process, 'stderr', stderr);
