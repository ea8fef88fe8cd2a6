# From the root of the repository: docker build -f deploy/operator/Dockerfile -t robustmq-operator .
FROM golang:1.27 AS helm
RUN CGO_ENABLED=0 go install -trimpath -ldflags='-s -w' helm.sh/helm/v4/cmd/helm@v4.2.0

FROM node:26-trixie-slim AS build
WORKDIR /app/operator
COPY deploy/operator/package.json deploy/operator/package-lock.json deploy/operator/tsconfig.json ./
RUN npm ci --ignore-scripts
COPY deploy/operator/src src
RUN npm run build && npm prune --omit=dev

FROM node:26-trixie-slim
COPY --from=helm /go/bin/helm /usr/local/bin/helm
COPY --from=build /app/operator /app/operator
COPY deploy/helm/robustmq /app/helm/robustmq
USER 10001:10001
ENTRYPOINT ["node", "/app/operator/dist/src/main.js"]
