/** Records the calls that a put makes now as its budget. */
import { countPut, readBudget, writeBudget } from './budget.js';

const before = readBudget().total;
const counted = await countPut();
writeBudget(counted);
process.stdout.write(`The budget of a put was ${before} calls, and is now ${counted.total}.\n`);
if (counted.total > before) process.stdout.write('Say in the commit why it has to grow.\n');
