/** `npm run reference`: writes the client's reference. Arguments are TypeDoc's. */
import { join } from 'node:path';
import { installTools } from '../install-tools.mjs';

await import(join(installTools('scripts/docs-site'), 'node_modules/typedoc/bin/typedoc'));
