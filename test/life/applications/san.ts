// The CSI driver of the site's hosts.
import { siteAddresses } from '../../support/cli.ts';
import { rack } from '../../support/hosts/site.ts';
import { San } from '../../support/san/driver.ts';

export const san: San = new San(rack, (host) => siteAddresses.translate(rack.machine(host).address));
