/** With TEST_PICTURES=1 the tests of the page leave pictures of it in test-artefacts/, for people to look at. */
import type { Locator, Page, PageScreenshotOptions } from 'playwright-core';
import { pictureAt } from '../process/support/browser.js';

export async function takePicture(
  of: Locator | Page,
  name: string,
  options: PageScreenshotOptions = {},
): Promise<void> {
  if (process.env['TEST_PICTURES'] === '1') await of.screenshot({ ...options, path: pictureAt(name) });
}
