/** Ends an older Node.js with a sentence, before it meets code that it cannot run. So this file uses nothing new. */
if (parseInt(process.versions.node, 10) < 26) {
  process.stderr.write(
    'quorate: this is Node.js ' + process.versions.node + ', but Quorate needs 26 or newer (https://nodejs.org).\n',
  );
  process.exit(1);
}
