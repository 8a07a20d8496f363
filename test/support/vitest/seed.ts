import * as fc from 'fast-check';

// Every run checks the same inputs. PROPERTY_SEED chooses others.
fc.configureGlobal({ seed: Number(process.env.PROPERTY_SEED ?? 1) });
