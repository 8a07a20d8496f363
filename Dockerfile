FROM node:26-bookworm-slim AS build
WORKDIR /build
COPY package.json package-lock.json ./
# The build needs none of their scripts, and the sources are not there yet.
RUN npm ci --ignore-scripts --no-audit --no-fund
COPY . .
RUN npm install --global --prefix /installed --no-audit --no-fund "$(npm pack --quiet --foreground-scripts=false)"

FROM node:26-bookworm-slim
# bubblewrap confines agents. tini passes signals on and reaps what agents leave behind.
RUN apt-get update \
  && apt-get install --yes --no-install-recommends bubblewrap ca-certificates git openssh-client tini \
  && rm -rf /var/lib/apt/lists/*
# A version such as "latest". Without it, agents use the Anthropic API or your own command.
ARG CLAUDE_CODE=
RUN if [ -n "$CLAUDE_CODE" ]; then \
    npm install --global --allow-scripts=@anthropic-ai/claude-code "@anthropic-ai/claude-code@$CLAUDE_CODE" \
    && npm cache clean --force; \
  fi
COPY --from=build /installed /usr/local
COPY scripts/container-entrypoint.sh /usr/local/bin/container-entrypoint
RUN mkdir /data && chown node:node /data
USER node
WORKDIR /home/node
VOLUME /data
EXPOSE 4001
HEALTHCHECK --start-period=20s CMD ["peer", "status", "--check"]
ENTRYPOINT ["tini", "--", "container-entrypoint"]
CMD ["start"]
