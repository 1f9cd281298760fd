apiVersion: v2
name: busbar
description: An event router that speaks the API of AWS EventBridge
type: application
version: 0.6.0
appVersion: 0.6.0
