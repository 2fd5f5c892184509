import { isLinuxHost } from '../artifacts/platform.ts';
import { QuorateError } from '../core/errors.ts';
import type { DriverKind } from '../spec/types.ts';
import { createLocalDriver, type LocalOptions } from './local/index.ts';
import type { MachineDriver } from './machine.ts';
import { createSshDriver } from './ssh/driver.ts';

/** Returns the driver of a kind, created on first use. `fake` throws SPEC_UNSUPPORTED. */
export function createDrivers(options: LocalOptions = {}): (kind: DriverKind) => MachineDriver {
  const create = {
    local: () => {
      if (isLinuxHost()) return createLocalDriver(options);
      throw new QuorateError(
        'HOST_UNFIT',
        'local machines need Linux: run quorate in a Debian VM, or use hosts over SSH',
        {
          hint: 'with Lima, for example: limactl start --name=quorate --cpus=4 --memory=8 template://debian',
        },
      );
    },
    ssh: createSshDriver,
    fake: () => {
      throw new QuorateError('SPEC_UNSUPPORTED', 'fake machines exist only in tests');
    },
  } satisfies Record<DriverKind, () => MachineDriver>;
  const drivers = new Map<DriverKind, MachineDriver>();
  return (kind) => {
    const driver = drivers.get(kind) ?? create[kind]();
    drivers.set(kind, driver);
    return driver;
  };
}
