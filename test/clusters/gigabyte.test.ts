// All control planes are lost with a gigabyte in the database.
process.env.QUORATE_TEST_DATABASE_MIB ??= '1024';
await import('./total-loss.test.ts');
