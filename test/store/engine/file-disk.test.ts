/** The compliance suites on real files. */
import { join } from 'node:path';
import { FileDisk } from '../../../store/engine/file-disk.js';
import { describeDisk } from '../../compliance/disk.suite.js';
import { describeLog } from '../../compliance/log.suite.js';
import { temporaryDirectory } from '../../support/directories.js';
import { memoryDisk } from './memory-disk.js';

const fileDisk = () => new FileDisk(join(temporaryDirectory(), 'n1'));

describeDisk('files', fileDisk);
describeDisk('the tests’ own', memoryDisk);
describeLog('files', fileDisk);
describeLog('the tests’ own disk', memoryDisk);
