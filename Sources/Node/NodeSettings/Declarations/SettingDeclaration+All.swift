import Webhooks

extension SettingDeclaration {
    /// In the order in which they are read. A reader may use what earlier ones have read.
    static let all: [SettingDeclaration] = Array(
        [process, access, cluster, limits, delivery, storage, operation].joined()
    )

    private static let process: [SettingDeclaration] = [
        .init("node", .node, .fixed, read: { $1.node = $0.root.string("node") ?? $1.node }),
        .init("cell", .node, .fixed, read: { CellReader.read($0.root, into: &$1) }),
        .init("data", .node, .fixed, read: { NodeReader.readData($0.root, into: &$1) }),
        .init(
            "secrets",
            .node,
            .restart,
            read: { $1.secretsDirectory = RotatedSecrets.directory(in: $0.root, data: $1.dataDirectory) }
        ),
        .init("listeners", .node, .fixed, read: { NodeReader.readListeners($0.root, into: &$1) }),
        .init(
            "ioThreads",
            .node,
            .restart,
            read: { $1.ioThreads = $0.root.integer("ioThreads", in: NodeConfiguration.ioThreadRange) }
        ),
        .init("memoryMegabytes", .node, .restart, read: { NodeReader.readMemory($0.root, into: &$1) }),
        .init("admin", .node, .restart, read: { NodeReader.readAdmin($0.root, into: &$1) }),
        .init("admin.host", .node, .fixed),
        .init("admin.port", .node, .fixed),
        .init("admin.users", .node, .live),
        .init("admin.allowedHosts", .node, .live),
        .init(
            "monitoring",
            .node,
            .fixed,
            read: { source, node in
                node.monitoring = source.root.nested("monitoring").flatMap { ListenerReader.monitoring($0) }
            }
        ),
        .init("webhooks", .node, .fixed, read: { $1.webhooks = WebhookSettings($0.root.nested("webhooks")) }),
        .init("group", .node, .restart, read: { GroupSettings.read($0.root, into: &$1) }),
        .init("group.port", .node, .fixed),
        .init(
            "console",
            .node,
            .restart,
            read: { source, node in node.console = source.root.nested("console").map { ConsoleSettings($0) } }
        ),
    ]

    private static let access: [SettingDeclaration] = [
        .init(
            "accounts",
            .node,
            .live,
            read: { source, node in
                node.accounts = source.root.list("accounts").compactMap {
                    AccountReader.account($0, source.environment)
                }
            },
            harm: { $0.checkAccounts($1) }
        ),
        .init("identities", .node, .live, read: { NodeReader.readIdentities($0.root, into: &$1) }),
        .init(
            "endpoints",
            .node,
            .restart,
            read: { $1.endpoints = EndpointReader.read($0.root, $1.identities, $0.environment) },
            readCopy: { EndpointReader.readShared($0.root, into: &$1.endpoints) }
        ),
        // The check of `networks` covers `endpoints.allowedNetworks` and `mqtt`.
        .init("endpoints.allowedNetworks", .cell, .restart),
        .init("endpoints.maximumTimeoutSeconds", .cell, .restart),
        .init("endpoints.maximumConcurrency", .cell, .restart),
        .init(
            "issuers",
            .cell,
            .live,
            read: { $1.issuers = IssuerReader.read($0.root, checksFiles: true) },
            readCopy: { $1.issuers = IssuerReader.read($0.root, checksFiles: false) },
            harm: { $0.checkIssuers($1) }
        ),
        .init(
            "mqtt",
            .cell,
            .live,
            localKeys: ["authorities": BrokerReader.ownFile],
            read: { $1.brokers = BrokerReader.read($0.root, checksFiles: true) },
            readCopy: { $1.brokers = BrokerReader.read($0.root, checksFiles: false) }
        ),
        .init(
            "services",
            .cell,
            .live,
            localKeys: ["key": nil],
            read: { source, node in
                node.services = source.root.list("services").compactMap {
                    ServiceReader.service($0, source.environment)
                }
            },
            readCopy: { source, node in
                node.services = source.root.list("services").compactMap { ServiceReader.service($0) { _ in .missing } }
            },
            harm: { $0.checkServices($1) }
        ),
    ]

    /// The reader of `peers` also reads `trustDomain`, `role`, `gossip`, `uplink`, `cells` and `relay` of a file.
    private static let cluster: [SettingDeclaration] = [
        .init(
            "peers",
            .node,
            .restart,
            read: { source, node in
                node.cluster = ClusterReader.cluster(source.root, node)
                CellReader.check(source.root, node)
            },
            readCopy: { ClusterReader.readShared($0.root, into: &$1) }
        ),
        .init("peers.host", .node, .fixed),
        .init("peers.port", .node, .fixed),
        .init("peers.certificate", .node, .liveWithPeers),
        .init("peers.key", .node, .liveWithPeers),
        .init("peers.roots", .node, .liveWithPeers),
        .init("peers.revocationLists", .node, .liveWithPeers),
        .init("peers.retentionHours", .cell, .restart, harm: { $0.checkPeerRetention($1) }),
        .init("peers.queueEvents", .cell, .restart, harm: { $0.checkPeerBacklog($1) }),
        .init("peers.acceptGateways", .cell, .restart, harm: { $0.checkAcceptedGateways($1) }),
        .init("peers.queueMegabytes", .cell, .restart),
        .init("peers.whenFull", .cell, .restart),
        .init("peers.drainEventsPerSecond", .cell, .restart),
        .init("peers.compression", .cell, .restart),
        .init("peers.putTimeoutSeconds", .cell, .restart),
        .init("peers.accountEventsPerSecond", .cell, .restart),
        .init("peers.newAccountMinutes", .cell, .restart),
        .init("trustDomain", .node, .fixed),
        .init("role", .node, .restart),
        .init("gossip", .node, .restart),
        .init("uplink", .node, .restart),
        .init("uplink.seeds", .node, .liveOnEdge),
        .init(
            "cells",
            .cell,
            .liveWithPeers,
            readCopy: { source, node in
                node.cluster?.cells = source.root.list("cells").compactMap { ClusterReader.cell($0) }
            },
            harm: { $0.checkCells($1) }
        ),
        .init(
            "relay",
            .cell,
            .liveWithPeers,
            readCopy: { $1.cluster?.relay = RelayReader.settings(in: $0.root) },
            harm: { $0.checkRelay($1) }
        ),
        .init("enrollment", .node, .restart, read: { EnrollmentReader.read($0.root, into: &$1) }),
        .init("enrollment.host", .node, .fixed),
        .init("enrollment.port", .node, .fixed),
        .init("proxy", .node, .restart, read: { $1.proxy = ProxyReader.read($0.root.nested("proxy"), $0.environment) }),
    ]

    private static let limits: [SettingDeclaration] = [
        .init("limits", .cellByKey, .restart, read: { LimitsReader.read($0.root.nested("limits"), into: &$1) }),
        .init("limits.http", .node, .restart),
        .init("limits.maximumConnections", .node, .restart),
        .init("limits.maximumBodyBytes", .node, .restart),
        .init("limits.maximumUploadBytes", .node, .restart),
        .init("limits.maximumHeaderBytes", .node, .restart),
        .init("limits.maximumClientBufferedBytes", .node, .restart),
        .init("limits.maximumLoopBufferedBytes", .node, .restart),
    ]

    private static let delivery: [SettingDeclaration] = [
        .init(
            "functions",
            .cell,
            .restart,
            read: { source, node in
                node.functions = source.root.list("functions").compactMap { FunctionURLReader.function($0) }
            },
            harm: { $0.checkFunctions($1) }
        ),
        .init(
            "gateway",
            .cell,
            .restart,
            read: { $1.gateway = GatewayReader.read($0.root.nested("gateway"), memory: $1.memory) },
            harm: { $0.checkGateway($1) }
        ),
        .init(
            "serviceEvents",
            .cell,
            .live,
            read: { source, node in
                node.serviceEvents = source.root.list("serviceEvents").compactMap { ServiceEventGrant($0) }
            },
            harm: { $0.checkServiceEvents($1) }
        ),
        .init(
            "networks",
            .cellByKey,
            .live,
            read: { $1.networks = NetworkReader.read($0.root) },
            harm: { $0.checkNetworks($1) }
        ),
        .init(
            "quotas",
            .cellByKey,
            .live,
            read: { $1.accountQuotas = QuotaReader.read($0.root.nested("quotas")) },
            harm: { $0.checkQuotas($1) }
        ),
        .init("schedules", .cellByKey, .live, read: { NodeReader.readSchedules($0.root, into: &$1) }),
        .init("archives", .cellByKey, .restart, read: { NodeReader.readArchives($0.root, into: &$1) }),
        .init(
            "partners",
            .cell,
            .live,
            read: { $1.partners = PartnerReader.read($0.root.list("partners")) },
            harm: { $0.checkPartners($1) }
        ),
        .init(
            "regions",
            .cell,
            .restart,
            read: { NodeReader.readRegions($0.root, into: &$1) },
            harm: { $0.checkRegions($1) }
        ),
        .init(
            "strictCompatibility",
            .cell,
            .restart,
            read: { $1.strictCompatibility = $0.root.bool("strictCompatibility") ?? false }
        ),
        .init(
            "keptLetters",
            .cellByKey,
            .restart,
            read: { $1.keptLetters = KeptLetterReader.read($0.root.nested("keptLetters")) },
            harm: { $0.checkKeptLetters($1) }
        ),
        .init(
            "maximumHops",
            .cell,
            .restart,
            read: { $1.maximumHops = $0.root.integer("maximumHops", in: 1...64) ?? NodeConfiguration.defaultHops },
            harm: { $0.checkHops($1) }
        ),
    ]

    /// The cell's copy of `offsite` is read together with its sealed credentials, so it has no reader here.
    private static let storage: [SettingDeclaration] = [
        .init(
            "store",
            .node,
            .restart,
            read: { if let section = $0.root.nested("store") { StoreReader.read(section, into: &$1.store) } }
        ),
        .init(
            "encryption",
            .node,
            .live,
            read: { source, node in
                node.encryption = EncryptionReader(data: source.data, environment: source.environment).read(source.root)
                node.allowsUnencryptedStore = EncryptionReader.isTurnedOff(in: source.root)
            }
        ),
        .init(
            "offsite",
            .node,
            .live,
            read: { source, node in
                let reader = OffsiteReader(
                    data: source.data,
                    environment: source.environment,
                    proxy: node.proxy
                )
                node.offsite = reader.read(source.root, isSuspended: &node.suspendsOffsite)
            }
        ),
        .init("offsite.url", .cell, .live),
        .init("offsite.endpoint", .cell, .live),
        .init("offsite.region", .cell, .live),
        .init("offsite.retentionDays", .cell, .live),
        .init("offsite.intervalSeconds", .cell, .live),
        .init("offsite.standby", .cell, .live),
    ]

    private static let operation: [SettingDeclaration] = [
        .init("traces", .node, .restart, read: { $1.traces = TraceReader.read($0.root.nested("traces")) }),
        .init("audit", .node, .restart, read: { $1.audit = AuditReader.read($0.root.nested("audit")) }),
        .init("log", .node, .live, read: { NodeReader.readLog($0.root, into: &$1) }),
        .init("stopTimeoutSeconds", .node, .restart, read: { NodeReader.readStopTimeout($0.root, into: &$1) }),
    ]
}
