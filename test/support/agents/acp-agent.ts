/** An agent that speaks the Agent Client Protocol. Its argument says what it does with a prompt. */
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { Readable, Writable } from 'node:stream';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import * as acp from '@agentclientprotocol/sdk';
import { z } from 'zod';
import { inNewSession } from '../system/new-session.ts';

const [behaviour = '', text = ''] = process.argv.slice(2);
let isLoaded = false;
let isLoggedIn = text !== 'wantsKey';
let promptCount = 0;
let cancelled = Promise.withResolvers<void>();
const models = (currentValue: string): acp.SessionConfigOption[] => [
  {
    id: 'm',
    name: 'Model',
    category: 'model',
    type: 'select',
    currentValue,
    options: ['own/small', 'own/large'].map((value) => ({ value, name: value })),
  },
  {
    id: 'e',
    name: 'Effort',
    category: 'thought_level',
    type: 'select',
    currentValue: 'low',
    options: (currentValue === 'own/large' ? ['low', 'high'] : ['low']).map((value) => ({ value, name: value })),
  },
];

/** Makes one call to the Messages API of the environment. Returns its cost, at $10 for a million output tokens. */
async function callApi(): Promise<number> {
  const { Anthropic } = await import('@anthropic-ai/sdk');
  const { usage } = await new Anthropic().messages.create({
    model: 'claude-sonnet-5-6',
    max_tokens: 20_000,
    tools: [{ name: 'bash', input_schema: { type: 'object' } }],
    messages: [{ role: 'user', content: 'Go on.' }],
  });
  return usage.output_tokens / 100_000;
}

async function work(prompt: string, client: acp.AgentContext): Promise<acp.StopReason> {
  const tell = (update: acp.SessionUpdate) => client.notify('session/update', { sessionId: 'one', update });
  const say = (said: string) => tell({ sessionUpdate: 'agent_message_chunk', content: { type: 'text', text: said } });
  const cost = (amount: number) =>
    tell({ sessionUpdate: 'usage_update', used: 1, size: 9, cost: { amount, currency: 'USD' } });
  const marker = /says only (\[.*?\])/.exec(prompt)?.[1] ?? '';
  /** Returns false if the client has cancelled the turn. */
  const shell = async (title: string): Promise<boolean> => {
    const toolCall = { toolCallId: title, title };
    await tell({ sessionUpdate: 'tool_call', ...toolCall });
    const options = (['reject_once', 'allow_once'] as const).map((kind) => ({ kind, name: kind, optionId: kind }));
    const { outcome } = await client.request<acp.RequestPermissionResponse>('session/request_permission', {
      sessionId: 'one',
      toolCall,
      options,
    });
    if (outcome.outcome === 'selected' && outcome.optionId === 'allow_once')
      await promisify(execFile)('sh', ['-c', title]);
    await tell({ sessionUpdate: 'tool_call_update', toolCallId: title, status: 'completed' });
    return outcome.outcome === 'selected';
  };
  if (isLoaded && text === 'refused') return say('Error: 400 the history is odd').then(() => 'end_turn');
  switch (behaviour) {
    case 'fails':
      throw new acp.RequestError(-32_603, text || 'it went wrong');
    case 'wantsLogin':
      throw acp.RequestError.authRequired();
    case 'says':
      await say(text);
      return 'end_turn';
    case 'worksAndSays':
      await shell('true');
      await say(text);
      return 'end_turn';
    case 'worksAndConfirms':
      await shell('true');
      await say(`${text}\n${marker}`);
      return 'end_turn';
    case 'recovers':
      await shell(promptCount === 1 ? 'echo half > b.txt' : 'echo whole > b.txt');
      if (promptCount === 1) return say(text).then(() => 'end_turn');
      break;
    case 'goesOnForEver':
      for (;;) await shell('sleep 0.1');
    case 'fallsSilent':
      await shell('echo b > b.txt; sleep 300');
      break;
    case 'usesTools':
      await shell('echo "$(ruby) $(python3) $VIRTUAL_ENV" > used.txt');
      break;
    case 'startsAnother':
      await shell(`${inNewSession} sh -c "touch up.txt; sleep 300" & wait`);
      break;
    case 'isInterrupted':
      await shell(isLoaded ? 'echo 2 > second.txt' : 'echo 1 > first.txt; touch begun.txt; sleep 300');
      break;
    case 'spends':
      await shell('true');
      await cost(isLoaded ? 3 : 1);
      if (isLoaded) await cancelled.promise;
      break;
    case 'callsApi':
      for (let usd = 0, isRunning = true; isRunning; isRunning = await shell('true')) {
        usd += await callApi();
        await cost(usd);
      }
      return 'cancelled';
    case 'listens':
      writeFileSync('prompt.txt', prompt);
      if (prompt.includes('left one')) break;
      await shell('touch begun.txt; until test -e go.txt; do sleep 0.1; done; touch whole.txt');
      await cancelled.promise;
      return 'cancelled';
    default:
      await shell('echo b > b.txt');
  }
  for (const piece of ['all ', 'done', `\n${marker}`]) await say(piece).then(() => delay(1));
  return 'end_turn';
}

acp
  .agent({ name: 'stand-in' })
  .onRequest('initialize', () => ({
    protocolVersion: acp.PROTOCOL_VERSION,
    agentCapabilities: { loadSession: text !== 'cannotLoad' },
    authMethods: [
      { id: 'browser', name: 'Browser' },
      { id: 'GATEWAY_API_KEY', name: 'Gateway' },
      { id: 'VENDOR_KEY', name: 'Vendor', _meta: { 'api-key': { provider: 'vendor' } } },
      ...['UNSET_KEY', 'MODEL_KEY'].map(
        (name) => ({ type: 'env_var', id: name, name, vars: [{ name }] }) as acp.AuthMethod,
      ),
    ],
  }))
  .onRequest('authenticate', ({ params: { methodId } }) => {
    if (methodId === 'browser') process.exit(1);
    if (process.env[methodId] === undefined) throw acp.RequestError.internalError();
    isLoggedIn = true;
    return {};
  })
  .onRequest('session/new', () => {
    if (!isLoggedIn) throw acp.RequestError.authRequired();
    if (text !== 'listsModels') return { sessionId: 'one', configOptions: models('own/small') };
    const availableModels = [{ modelId: 'small' }, { modelId: 'large' }];
    return { sessionId: 'one', models: { currentModelId: 'small', availableModels } };
  })
  .onRequest('session/set_model', z.object({ modelId: z.string() }), ({ params }) => {
    writeFileSync('model.txt', params.modelId);
    return {};
  })
  .onRequest('session/load', () => {
    writeFileSync('loaded.txt', '');
    if (text === 'forgetful') throw acp.RequestError.resourceNotFound();
    isLoaded = true;
    return {};
  })
  .onRequest('session/set_config_option', ({ params }) => {
    if (params.configId === 'e') writeFileSync('effort.txt', String(params.value));
    return { configOptions: models(String(params.value)) };
  })
  .onRequest('session/prompt', async ({ params, client }) => {
    cancelled = Promise.withResolvers();
    promptCount += 1;
    return { stopReason: await work(JSON.stringify(params.prompt), client) };
  })
  .onNotification('session/cancel', () => cancelled.resolve())
  .connect(
    acp.ndJsonStream(Writable.toWeb(process.stdout), Readable.toWeb(process.stdin) as ReadableStream<Uint8Array>),
  );
