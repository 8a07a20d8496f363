import { registerHooks } from 'node:module';

// A peer loads this file with `--import`. Each observer of its events then fails after every event: by turns it throws,
// or returns a rejected promise.

const patch = `
const { subscribe } = Driver.prototype;
Driver.prototype.subscribe = function (observer) {
  let calls = 0;
  return subscribe.call(this, (event) => {
    const result = observer(event);
    const error = new Error('a broken observer');
    if (calls++ % 2 === 0) throw error;
    return Promise.resolve(result).then(() => Promise.reject(error));
  });
};`;

registerHooks({
  load(url, context, nextLoad) {
    const module = nextLoad(url, context);
    const source = url.includes('/dist/') ? String(module.source) : '';
    return source.includes('var Driver = class') ? { ...module, source: `${source}\n{${patch}}` } : module;
  },
});
