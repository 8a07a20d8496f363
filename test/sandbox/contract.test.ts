import { describe } from 'vitest';
import { sandboxContract } from '../contracts/sandbox.ts';
import { sandboxesFor, whyNoSandbox } from './support.ts';

describe.skipIf((await whyNoSandbox()) !== null)('the sandbox of this PC', () => sandboxContract(sandboxesFor));
