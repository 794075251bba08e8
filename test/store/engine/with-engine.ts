/** An engine factory whose engines a test watches or breaks. */
import type { Engine, EngineFactory } from '../../../store/engine/ports.js';
import { replace } from '../../model/replace.js';

export const withEngine = (engines: EngineFactory, change: (engine: Engine) => Engine): EngineFactory =>
  replace(engines, {
    open: async (directory, accept) =>
      change(await engines.open(directory, async (engine, findings) => accept?.(change(engine), findings))),
  });
