import type { Handlers } from '../../peer/control/routes.ts';
import type { PeerService } from '../../peer/service.ts';
import type { LiveSettings } from './live-settings.ts';

export const settingsHandlers = (service: PeerService, settings: LiveSettings): Handlers => ({
  reloadSettings: async () => {
    const outcome = await settings.reload();
    const view = service.view();
    const { budgets, meshBudget } = view.spend();
    const pc =
      meshBudget && meshBudget.setBy !== service.self ? new Map(view.names()).get(meshBudget.setBy) : undefined;
    const usd = budgets.meshDailyUsd;
    return { ...outcome, meshBudget: pc === undefined || usd === null ? null : { usd, pc } };
  },
});
