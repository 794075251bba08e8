/** Loaded into each member. SIGURG sets the process's wall clock back by an hour, and SIGWINCH corrects it. */
const realNow = Date.now.bind(Date);

process.on('SIGURG', () => (Date.now = () => realNow() - 3_600_000));
process.on('SIGWINCH', () => (Date.now = realNow));
