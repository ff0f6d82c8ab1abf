apiVersion: v2
name: tradepost
description: Deploys the masters of a Tradepost cluster or the replica of one branch
version: 0.1.0
kubeVersion: ">=1.25.0-0"
home: https://github.com/tradepost-crm/tradepost
