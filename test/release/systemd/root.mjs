/** Prints the path of a Debian root with systemd. The check cannot fetch one, because its network is cut off. */
import { debianRoot } from '../../../scripts/release/debian.mjs';

console.log(debianRoot(['systemd', 'dbus']));
