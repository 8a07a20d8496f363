/** The specialties (kinds of work) that can be guessed from keywords. `general` is the fallback and has no keywords. */
export const keywordSpecialties = ['backend', 'devops', 'frontend', 'testing'] as const;
export type KnownSpecialty = (typeof keywordSpecialties)[number];

/** How strongly a keyword suggests its specialty: 3 is almost enough on its own, and 1 only supports other keywords. */
export const keywordWeights = [3, 2, 1] as const;
type KeywordWeight = (typeof keywordWeights)[number];
export type KeywordLists = Readonly<Record<KnownSpecialty, Readonly<Record<KeywordWeight, string>>>>;

/**
 * The keywords of each specialty by weight, in the singular. Case, plurals, hyphens and articles are ignored. A phrase takes
 * precedence over its single words. A word with an everyday meaning (page, worker, colour) has weight 1. A word that
 * two specialties use equally (table, row, field) is omitted.
 */
export const keywords: KeywordLists = {
  backend: {
    3: `backend, back end, server side, endpoint, rest api, http api, web api, api endpoint, api route, api server,
      api request, api response, openapi, swagger, graphql, grpc, protobuf, resolver, crud, sql, postgres, postgresql,
      mysql, mariadb, sqlite, mongodb, redis, elasticsearch, dynamodb, orm, sqlalchemy, prisma, hibernate, database, db,
      database migration, schema migration, stored procedure, foreign key, n 1 query, sql query, slow query,
      sequential scan, full text search, tsvector, explain analyze, sql injection, deadlock, row lock, isolation level,
      upsert, unique constraint, unique index, on conflict, on delete cascade, select for update, integrityerror,
      orphaned row, connection pool, webhook, jwt, oauth, oidc, saml, sso, csrf, bearer token, access token,
      refresh token, middleware, microservice, message queue, job queue, background job, dead letter, kafka, rabbitmq,
      celery, sidekiq, rate limit, rate limiting, rate limited, idempotency, idempotent, soft delete, password hash,
      argon2, bcrypt, race condition, data race, nullpointerexception, request handler, authorization bypass,
      password reset, 500 error, error 500, 500 status, http 500, return 500`,
    2: `http method, http status, server, query, transaction, migration, backfill, controller, auth, authentication,
      authorization, cors, pagination, cache invalidation, stale data, cached response, concurrent request, websocket,
      status code, internal server error, memory leak, goroutine, thread pool, serializer, tenant, replica, sharding,
      failover, file upload, smtp, django, rails, fastapi, flask, spring boot, express js, audit log, permission check,
      scheduled task, scheduled job, rds, redirect uri, callback url, session lifetime, session timeout, session expire,
      ttl, batch insert, bulk insert, insert, ilike, duplicate record, duplicate entry, duplicate order, duplicate row,
      duplication of order, created twice, charged twice, double charge, sent twice, send email, send mail,
      email not sent, email are not sent, email is not sent, receive email, confirmation email, verification email,
      delete account, account deletion, account removal, acl, access control, restrict access, limit access,
      access data, own data, unauthorized, user right, wrong total, incorrect total, total calculation`,
    1: `api, request, response, schema, service, queue, worker, relation, cache, handler, timeout, time out, login,
      token, session, email, e mail, notification, retry, back off, stream, cursor, concurrent, concurrency, validation,
      join, deadline, hash, curl, payload, http, permission, pool, lock, account, null, membership, persist,
      duplicate, at the same time, simultaneously, username, filter, sign up, subscription, record, mail, deliver, role, restrict,
      other user, another user, authorize, forbidden, calculate, calculation, payment, refund, invoice, expire`,
  },
  devops: {
    3: `devops, ci, ci cd, continuous integration, github action, github workflow, gitlab ci, jenkins, circleci, travis,
      azure pipeline, docker, dockerfile, docker compose, docker image, podman, container image, container registry,
      base image, image tag, multi stage, kubernetes, k8s, kubectl, kustomize, helm, helm chart, argocd, gitops,
      terraform, ansible, pulumi, cloudformation, infrastructure, infra, nginx, traefik, haproxy, ingress, reverse proxy,
      load balancer, systemd, unit file, prometheus, grafana, service monitor, servicemonitor, liveness probe,
      readiness probe, startup probe, startupprobe, prestop, oomkilled, diskpressure, ghcr, cosign, release workflow,
      release pipeline, release job, release process, build pipeline, build server, build matrix, deploy workflow,
      workflow run, workflow file, workflow permission, ci pipeline, ci job, nightly build, semantic release, goreleaser,
      trusted publishing, rollout, blue green, staging, dependabot, renovate, security group, deploy, deployment,
      autoscaling, autoscaler, sidecar, cert manager, let s encrypt, logrotate, emptydir, pvc, storage class,
      storageclass, node pool, network policy, pre commit hook, dev ops`,
    2: `pod, cluster, artifact, provision, provisioning, aws, gcp, azure, eks, gke, ecs, vpc, iam, rbac, dns, monitoring,
      tls certificate, ssl certificate, arm64, amd64, graviton, provenance, sbom, cron job, cronjob, build job,
      build cache, values yaml, self hosted, firewall, backup, deb package, rpm, homebrew formula, github token,
      ubuntu latest, windows latest, macos latest, release build, pypi, npm publish, publish to npm, cpu limit,
      memory limit, alpine, apt get, canary, graceful shutdown, production environment, prod environment,
      production server, hosting`,
    1: `workflow, pipeline, runner, registry, container, manifest, release, job, host, node, alert, digest, image,
      build, volume, environment variable, secret, restart, proxy, oom, nightly, daemon, cloud, vault, makefile, yml,
      binary, instance, disk, musl, drain`,
  },
  frontend: {
    3: `frontend, front end, client side, css, scss, sass, tailwind, stylesheet, styling, unstyled, ui, ux, dark mode,
      dark theme, light mode, responsive, viewport, media query, flexbox, z index, aria, aria label, a11y, accessibility,
      screen reader, alt text, alt attribute, tab order, focus ring, keyboard navigation, wcag, tooltip, dropdown, modal,
      popover, snackbar, navbar, sidebar, hamburger menu, breadcrumb, accordion, combobox, date picker, datepicker,
      colour picker, color picker, checkbox, radio button, textarea, search box, search bar, search field, text field,
      file input, progress bar, carousel, lightbox, infinite scroll, favicon, typography, vue, svelte, angular, next js,
      nextjs, nuxt, redux, jsx, tsx, shadow dom, react component, ui component, web component, server component,
      hydration, use effect, useeffect, use memo, usememo, use state, usestate, re render, rerender, storybook,
      lighthouse, figma, bundle size, first paint, contentful paint, button, narrow screen, small screen, landing page,
      web page, white page, blank page, white screen, blank screen, dom, login form, sign up form, colour contrast,
      color contrast, sticky footer, right to left, local storage, localstorage, object fit, drag and drop, flicker`,
    2: `react, layout, theme, icon, font, pixel, hover, click, scroll, scrollbar, dialog, menu, toolbar, header row,
      table header, table row, column width, banner, popup, pop up, toast, spinner, animation, chart, browser, safari,
      firefox, chrome, mobile, tablet, widget, form, input field, empty field, autocomplete, drag, keyboard shortcut,
      keyboard, arrow key, lazy loading, avatar, thumbnail, gallery, drawer, v model, svg, canvas, padding, misaligned,
      blurry, contrast, slider, picker, homepage, devtool, rtl, arabic, hebrew, service worker, zoom, pinch, swipe,
      touch, caret, top bar, tapping, typing, stretched, squeezed, upload area, overlap, appearance, front page,
      main page, not displayed, not displaying, displayed incorrectly, shown incorrectly, look weird, look bad`,
    1: `component, page, screen, input, press, blank, reload, render, color, colour, dashboard, navigation, html,
      accessible, shortcut, website, display, text, design, badge, card, grid, link, view, footer, header, tab, toggle,
      select, photo, mouse, tap, overflow, truncated, cut off, label, prop, hook, bundle, chunk, iphone, android, editor,
      sticky, focus, placeholder, margin, border, suggestion, finger, map, hide, hidden, visible, highlight, panel,
      heading, axis, typed, jump, style, not shown, not showing, disappear, alignment`,
  },
  testing: {
    3: `testing, unit test, integration test, e2e, e2e test, end to end test, smoke test, load test, contract test,
      test suite, test coverage, code coverage, branch coverage, flaky, flaky test, flake, flakiness, pytest, jest, vitest,
      mocha, junit, rspec, cypress, playwright, selenium, testcontainer, testing library, snapshot test, fixture, mock,
      stub, test case, test data, failing test, regression test, visual regression, property based, fast check,
      fuzz, fuzzing, mutation testing, teardown, test runner, add test, write test, missing test, more test, no test,
      slow test, untested, fake clock, fake timer, beforeall, beforeeach, test helper, spec file, spec ts, test ts,
      spec js, test js, spec rb, qa`,
    2: `test, suite, coverage, golden file, intermittent failure, intermittently`,
    1: `spec, assertion, assertionerror, assert, snapshot, parallel, random, intermittent, edge case, regression, benchmark,
      hard coded, setup, set up, random failure, fail randomly, sometimes fail`,
  },
};

/**
 * Keywords that identify a specialty in a label, but are too weak in a sentence. Keywords of weight 2 or 3 also work as
 * labels.
 */
export const labelKeywords: Readonly<Record<KnownSpecialty, string>> = {
  backend: 'api, service',
  devops: 'build, cd, container, ops, operation, package, packaging, release',
  frontend: 'design, html, web, website',
  testing: 'spec',
};
