// The cases of main/main, on machines with Debian 13. scripts/test/fixtures.ts chooses the cluster.
import './main.test.ts';
