// swift-tools-version: 6.2
import Foundation
import PackageDescription

let strict: [SwiftSetting] = [
    .treatAllWarnings(as: .error),
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("MemberImportVisibility"),
    // Debug builds, and so all tests, check that accesses to memory do not overlap. In a release these checks would take 4 % of
    // the CPU time of an event.
    .unsafeFlags(
        ["-enforce-exclusivity=unchecked", "-cross-module-optimization"],
        .when(configuration: .release)
    ),
]

/// The folders of `Sources`. A repository test checks which layer may import which (architecture §3).
enum Layer: String {
    case cores = "Cores"
    case drivers = "Drivers"
    case services = "Services"
    case apis = "APIs"
    case adapters = "Adapters"
    case simulator = "Simulator"
    case node = "Node"
    case client = "Client"
}

/// Tests spend so much time in these modules that debug builds optimize them too, with their assertions (decision 32).
/// `BUSBAR_UNOPTIMIZED=1` trades the speed of the tests for that of the build.
let optimizedModules: Set<String> =
    Context.environment["BUSBAR_UNOPTIMIZED"] == "1"
    ? []
    : [
        "AccessPolicy", "Checksums", "EventModel", "EventPattern", "Membership", "MemoryPorts", "SansIO", "Schedules",
        "SigV4", "StorePorts",
    ]
/// `BUSBAR_OPTIMIZED=1` also optimizes these layers, in which the long simulations spend their time.
let optimizedLayers: Set<Layer> =
    Context.environment["BUSBAR_OPTIMIZED"] == "1" ? [.cores, .drivers, .services, .apis, .simulator] : []
let optimized: SwiftSetting = .unsafeFlags(
    ["-O", "-assert-config", "Debug", "-whole-module-optimization", "-num-threads", "2", "-disable-batch-mode"],
    .when(configuration: .debug)
)

/// These modules need no speed of their own, so release builds do not optimize them, unless `BUSBAR_OPTIMIZED=1` (decision 32).
/// Nothing in them may run on a node's shard, or loop over the bytes of a large input.
let coldModules: Set<String> =
    Context.environment["BUSBAR_OPTIMIZED"] == "1"
    ? [] : ["Monitoring", "Simulation", "StackExport", "StackResources", "Stacks", "TrustSimulation", "busbar"]
let unoptimized: SwiftSetting = .unsafeFlags(["-Onone", "-assert-config", "Release"], .when(configuration: .release))

func settings(of name: String) -> [SwiftSetting] { coldModules.contains(name) ? strict + [unoptimized] : strict }

/// Where `deploy/setup` installs RocksDB if the system has another version. Without this folder, the system's is used.
let rocksDB: String = Context.packageDirectory + "/.build-tools/rocksdb"

/// The linker takes libraft from the first of these folders if `deploy/setup` has built it. The second leads to the system's.
let raft: LinkerSetting = .unsafeFlags(
    [".build-tools/raft/lib", "Sources/System/CRaft"].map { "-L\(Context.packageDirectory)/\($0)" }
)

func library(_ layer: Layer, _ name: String, _ dependencies: [Target.Dependency]) -> Target {
    .target(
        name: name,
        dependencies: dependencies,
        path: "Sources/\(layer.rawValue)/\(name)",
        swiftSettings: optimizedModules.contains(name) || optimizedLayers.contains(layer)
            ? settings(of: name) + [optimized] : settings(of: name),
        linkerSettings: name == "Consensus" ? [raft] : nil
    )
}

func system(_ name: String, pkgConfig: String? = nil, apt: String) -> Target {
    .systemLibrary(name: name, path: "Sources/System/\(name)", pkgConfig: pkgConfig, providers: [.apt([apt])])
}

func program(_ dependencies: [Target.Dependency]) -> Target {
    .executableTarget(name: "busbar", dependencies: dependencies, swiftSettings: settings(of: "busbar"))
}

/// Code that several test targets share. As a test target, it stays out of release builds.
func support(_ name: String, _ dependencies: [Target.Dependency]) -> Target {
    .testTarget(name: name, dependencies: dependencies, path: "Tests/Support/\(name)", swiftSettings: strict)
}

/// The tests of the repository scan every byte of it many times, so they are optimized.
func tests(_ name: String, _ dependencies: [Target.Dependency]) -> Target {
    .testTarget(name: name, dependencies: dependencies, swiftSettings: strict + [optimized])
}

func tests(_ layer: Layer, _ name: String, _ dependencies: [Target.Dependency]) -> Target {
    .testTarget(name: name, dependencies: dependencies, path: "Tests/\(layer.rawValue)/\(name)", swiftSettings: strict)
}

func dependencyNames(of target: Target) -> [String] {
    target.dependencies.compactMap { if case .byNameItem(let name, _) = $0 { name } else { nil } }
}

/// These targets and all that they depend on.
func reachable(from names: [String], in targets: [Target]) -> Set<String> {
    var (found, pending): (Set<String>, [String]) = ([], names)
    while let name = pending.popLast() {
        guard found.insert(name).inserted, let target = targets.first(where: { $0.name == name }) else { continue }
        pending += dependencyNames(of: target)
    }
    return found
}

func nio(_ name: String) -> Target.Dependency { .product(name: name, package: "swift-nio") }
func collections(_ name: String) -> Target.Dependency { .product(name: name, package: "swift-collections") }
let unixSignals: Target.Dependency = .product(name: "UnixSignals", package: "swift-service-lifecycle")
let argumentParser: Target.Dependency = .product(name: "ArgumentParser", package: "swift-argument-parser")
let logging: Target.Dependency = .product(name: "Logging", package: "swift-log")

let systemTargets: [Target] = [
    system("CExpat", pkgConfig: "expat", apt: "libexpat1-dev"),
    system("CMath", apt: "libc6-dev"),
    system("CNghttp2", pkgConfig: "libnghttp2", apt: "libnghttp2-dev"),
    system("COpenSSL", pkgConfig: "openssl", apt: "libssl-dev"),
    system("CPCRE2", pkgConfig: "libpcre2-8", apt: "libpcre2-dev"),
    system("CRaft", apt: "libraft-dev"),
    system("CRocksDB", apt: "librocksdb-dev"),
    system("CZip", apt: "libzip-dev"),
    system("CZlib", pkgConfig: "zlib", apt: "zlib1g-dev"),
    system("CZstd", pkgConfig: "libzstd", apt: "libzstd-dev"),
    .target(name: "CAllocator", path: "Sources/System/CAllocator", linkerSettings: [.linkedLibrary("jemalloc")]),
    .target(name: "CBaseline", path: "Sources/System/CBaseline"),
    .target(name: "CChecksum", path: "Sources/System/CChecksum"),
    .target(name: "WebConsole", path: "Sources/Node/WebConsole", exclude: ["web"]),
    .target(name: "CProcess", path: "Sources/System/CProcess"),
    .target(name: "CScan", path: "Sources/System/CScan"),
    .target(
        name: "CStore",
        dependencies: ["CChecksum"],
        path: "Sources/System/CStore",
        cxxSettings: [.unsafeFlags(["-isystem", "\(rocksDB)/include"])],
        linkerSettings: [.unsafeFlags(["-L\(rocksDB)/lib", "-Xlinker", "-rpath", "-Xlinker", "\(rocksDB)/lib"])]
    ),
]

/// A module may also import what its dependencies depend on.
let modules: [Target] = [
    library(.cores, "AccessPolicy", ["TypedInput"]),
    library(.cores, "AccessReview", ["EventModel"]),
    library(.cores, "Accounting", ["EventModel", "RetryControl", collections("DequeModule")]),
    library(.cores, "Advice", ["AccessPolicy", "TemplateTree"]),
    library(.cores, "Certificates", ["COpenSSL", "SansIO"]),
    library(.cores, "Checksums", ["CChecksum", "SansIO"]),
    library(.cores, "EventModel", ["CScan", "SansIO"]),
    library(.cores, "EventPattern", ["EventModel"]),
    library(.cores, "EventShapes", ["EventPattern", "Expressions"]),
    library(.cores, "EventTransform", ["Expressions"]),
    library(.cores, "Expressions", ["CMath", "COpenSSL", "CPCRE2", "EventModel"]),
    library(.cores, "JSONRecords", ["EventModel"]),
    library(.cores, "MQTT", ["EventModel"]),
    library(.cores, "Membership", ["EventModel", collections("HeapModule")]),
    library(.cores, "Metrics", ["EventModel"]),
    library(.cores, "Monitoring", ["Metrics"]),
    library(.cores, "PeerProtocol", ["EventModel", "StorePorts", collections("HeapModule")]),
    library(.cores, "RetryControl", ["SansIO"]),
    library(.cores, "SansIO", []),
    library(.cores, "Schedules", ["EventModel"]),
    library(.cores, "SigV4", ["EventModel"]),
    library(.cores, "StackFormat", ["EventModel"]),
    library(.cores, "StorePorts", ["SansIO"]),
    library(.cores, "TemplateTree", ["TypedInput"]),
    library(.cores, "TypedInput", ["EventModel"]),
    library(.cores, "Webhooks", ["EventTransform", "SigV4"]),
    library(.cores, "WorkerProtocol", ["EventTransform"]),
    library(.cores, "XMLReader", ["CExpat"]),
    library(.drivers, "Arrivals", ["Authorization", "Delivery", "RuleCatalog"]),
    library(.drivers, "Authorization", ["Advice", "Queues"]),
    library(.drivers, "Backups", ["AccessReview", "Checksums", "Encryption", "Trust"]),
    library(.drivers, "BusFeeds", ["Router"]),
    library(.drivers, "Cluster", ["Membership", "PeerProtocol", "RetryControl"]),
    library(.drivers, "Consensus", ["CRaft", "Checksums"]),
    library(.drivers, "Deduplication", ["Arrivals"]),
    library(.drivers, "Delivery", ["Accounting", "StorePorts", collections("DequeModule"), collections("HeapModule")]),
    library(.drivers, "Encryption", ["ServiceKit"]),
    library(.drivers, "Gateway", ["Cluster"]),
    library(.drivers, "Health", ["Polling"]),
    library(.drivers, "History", ["KeyManagement", "RetainedModel"]),
    library(.drivers, "KeyManagement", ["Authorization", "Encryption"]),
    library(.drivers, "Letters", ["KeyManagement", "RetainedModel"]),
    library(.drivers, "Polling", ["Router"]),
    library(.drivers, "QueueAccess", ["Arrivals", "Checksums", "KeyManagement"]),
    library(
        .drivers,
        "Queues",
        ["Accounting", "Metrics", "StorePorts", collections("DequeModule"), collections("HeapModule")]
    ),
    library(.drivers, "Replication", ["AccessReview", "Consensus", "EventModel", "StorePorts"]),
    library(.drivers, "RetainedModel", ["Arrivals"]),
    library(
        .drivers,
        "Router",
        [
            "Cluster", "Deduplication", "EventShapes", "EventTransform", "History", "Letters", "QueueAccess",
            "RetainedModel",
        ]
    ),
    library(.drivers, "RuleCatalog", ["Encryption", "EventPattern", "EventTransform", "Scheduler"]),
    library(.drivers, "Scheduler", ["Schedules", "StorePorts"]),
    library(.drivers, "ServiceKit", ["Accounting", "PeerProtocol"]),
    library(
        .drivers,
        "Trust",
        [
            "AccessPolicy", "Certificates", "Cluster", "JSONRecords", "Membership", "PeerProtocol", "Replication",
            "RetryControl",
        ]
    ),
    library(.services, "AccountMigration", ["Router"]),
    library(.services, "Archiving", ["Router"]),
    library(.services, "Brokers", ["MQTT", "Polling"]),
    library(.services, "Explain", ["Health"]),
    library(.services, "Functions", ["Router", "SigV4", "WorkerProtocol"]),
    library(.services, "HTTPTargets", ["Polling", "Webhooks", "XMLReader"]),
    library(.services, "IAM", ["Router"]),
    library(.services, "Logs", ["Router"]),
    library(.services, "Mappings", ["Polling"]),
    library(.services, "Metering", ["Router"]),
    library(.services, "Partners", ["Router"]),
    library(.services, "Pipes", ["Polling"]),
    library(.services, "RetainedBuses", ["BusFeeds", "SigV4"]),
    library(.services, "Sessions", ["Router", "SigV4"]),
    library(.services, "StackRecords", ["Router"]),
    library(.services, "Subscribers", ["BusFeeds"]),
    library(.services, "WebhookSources", ["Router", "Webhooks"]),
    library(.apis, "AWSWire", ["KeyManagement", "SigV4"]),
    library(
        .apis,
        "Assembly",
        [
            "AccountMigration", "CloudWatchAPI", "EventsAPI", "EventsV2API", "FunctionsAPI", "IAMAPI", "IdentityAPI",
            "InspectionAPI",
            "KMSAPI", "LogsAPI", "Metering", "PipesAPI", "QueuesAPI", "SchedulerAPI", "SourcesAPI",
            "StacksAPI",
        ]
    ),
    library(.apis, "CloudWatchAPI", ["AWSWire", "Router"]),
    library(.apis, "EventsAPI", ["AWSWire", "Archiving", "HTTPTargets", "Partners"]),
    library(.apis, "EventsV2API", ["RetainedBuses", "ServiceHosting", "Subscribers"]),
    library(.apis, "FunctionsAPI", ["AWSWire", "Functions", "Logs", "Mappings", "Sessions"]),
    library(.apis, "IAMAPI", ["AWSWire", "IAM"]),
    library(.apis, "IdentityAPI", ["IAM", "ServiceHosting", "Sessions"]),
    library(.apis, "InspectionAPI", ["EventsAPI", "EventsV2API", "Explain", "Functions"]),
    library(.apis, "KMSAPI", ["ServiceHosting"]),
    library(.apis, "LogsAPI", ["Logs", "ServiceHosting"]),
    library(.apis, "PipesAPI", ["Logs", "Pipes", "ServiceHosting"]),
    library(.apis, "QueuesAPI", ["AWSWire", "Checksums", "KeyManagement"]),
    library(.apis, "Rollouts", ["AccessReview", "EventsAPI", "QueuesAPI", "SourcesAPI", "TemplateTree", "Trust"]),
    library(.apis, "SchedulerAPI", ["AWSWire", "Router"]),
    library(.apis, "ServiceHosting", ["AWSWire", "Polling", "Sessions"]),
    library(.apis, "SourcesAPI", ["Brokers", "ServiceHosting", "WebhookSources"]),
    library(.apis, "StacksAPI", ["ServiceHosting", "StackRecords"]),
    library(.adapters, "ClientCredentials", ["ClientSettings", "XMLReader"]),
    library(.adapters, "ClientSettings", ["AccessPolicy", "Checksums", "SigV4", "TextFiles", "Transport"]),
    library(.adapters, "Compression", ["CZlib", "CZstd", "PeerProtocol"]),
    library(
        .adapters,
        "EmbeddedStore",
        ["CRocksDB", "CStore", "CZstd", "Checksums", "EventModel", "StorePorts", collections("DequeModule")]
    ),
    library(.adapters, "HTTP2", ["CNghttp2", "SansIO"]),
    library(.adapters, "InputFiles", ["TypedInput"]),
    library(.adapters, "TLS", ["COpenSSL", "Certificates", "InputFiles", nio("NIOCore"), nio("NIOPosix")]),
    library(.adapters, "TextFiles", ["EventModel", "TLS", "Yams"]),
    library(.adapters, "Transport", ["HTTP2", "RetryControl", "TLS", nio("NIOHTTP1")]),
    library(.adapters, "ZipFiles", ["CZip"]),
    library(.simulator, "MemoryNode", ["Assembly", "MemoryPorts"]),
    library(.simulator, "MemoryPorts", ["StorePorts", collections("HeapModule")]),
    library(.simulator, "Simulation", ["Backups", "Gateway", "MemoryNode"]),
    library(.simulator, "TrustSimulation", ["Rollouts", "Simulation"]),
    library(.node, "AdminAPI", ["Enrollment", "Monitoring", "Offsite", "WebConsole"]),
    library(.node, "CellMember", ["NodeRuntime"]),
    library(.node, "Enrollment", ["NodeCluster", "Rollouts"]),
    library(.node, "NodeCluster", ["Assembly", "Compression", "NodeSupport"]),
    library(.node, "NodeRuntime", ["AdminAPI", "ZipFiles", unixSignals]),
    library(
        .node,
        "NodeSettings",
        [
            "Archiving", "Backups", "Brokers", "ClientSettings", "EmbeddedStore", "Functions", "Gateway", "HTTPTargets",
            "Partners", "Sessions", logging,
        ]
    ),
    library(.node, "NodeSupport", ["AWSWire", "RootKeys"]),
    library(.node, "Offsite", ["NodeCluster", "StackFormat"]),
    library(.node, "RootKeys", ["ClientCredentials", "NodeSettings"]),
    library(.client, "FunctionHost", ["CProcess", "ClientCredentials", "WorkerProtocol", "ZipFiles"]),
    library(.client, "StackCalls", ["EventModel", "XMLReader"]),
    library(.client, "StackClient", ["ClientCredentials", "StackExport", "Stacks", "WorkerProtocol", "ZipFiles"]),
    library(.client, "StackExport", ["StackResources"]),
    library(
        .client,
        "StackResources",
        ["Advice", "EventPattern", "Expressions", "Schedules", "StackCalls", "StackFormat", "StackTemplates"]
    ),
    library(.client, "StackTemplates", ["SigV4", "TemplateTree"]),
    library(.client, "Stacks", ["StackResources"]),
    program(["CAllocator", "CBaseline", "CellMember", "FunctionHost", "StackClient", "TrustSimulation", argumentParser]
    ),
]

let testTargets: [Target] = [
    support("ExampleService", ["ServiceHosting"]),
    support("RouterTestSupport", ["MemoryNode"]),
    support("TestSupport", []),
    tests(.apis, "AWSAPITests", ["Simulation", "TestSupport"]),
    tests(.cores, "AccessPolicyTests", ["AccessPolicy"]),
    tests(.cores, "AccessReviewTests", ["AccessPolicy", "AccessReview"]),
    tests(.cores, "AccountingTests", ["Accounting", "MemoryPorts"]),
    tests(.cores, "AdviceTests", ["Advice"]),
    tests(.services, "ArchivingTests", ["Archiving", "RouterTestSupport", "TestSupport"]),
    tests(.services, "BrokersTests", ["Brokers", "NodeSettings", "RouterTestSupport", "TestSupport"]),
    tests(.node, "BusbarTests", ["ExampleService", "TestSupport", "busbar", nio("NIOEmbedded")]),
    tests(.drivers, "ClusterTests", ["Simulation"]),
    tests(.adapters, "CompressionTests", ["Compression"]),
    tests(.drivers, "ConsensusTests", ["Simulation", "TestSupport"]),
    tests(.drivers, "DeliveryTests", ["Delivery", "MemoryPorts"]),
    tests(.adapters, "EmbeddedStoreTests", ["EmbeddedStore", "MemoryPorts", "TestSupport"]),
    tests(.drivers, "EncryptionTests", ["Compression", "Encryption", "MemoryPorts", "TLS"]),
    tests(.cores, "EventModelTests", ["EventModel"]),
    tests(.cores, "EventPatternTests", ["EventPattern", "TestSupport"]),
    tests(.cores, "EventShapesTests", ["EventShapes"]),
    tests(.cores, "EventTransformTests", ["EventTransform"]),
    tests(.services, "ExplainTests", ["Explain", "Functions", "RouterTestSupport"]),
    tests(.services, "FunctionsTests", ["Explain", "Functions", "RouterTestSupport"]),
    tests(.drivers, "GatewayTests", ["Simulation", "TestSupport"]),
    tests(.drivers, "HealthTests", ["RouterTestSupport"]),
    tests(.services, "HTTPTargetsTests", ["HTTPTargets", "RouterTestSupport"]),
    tests(.cores, "ExpressionsTests", ["Expressions", "TestSupport"]),
    tests(.cores, "JSONRecordsTests", ["JSONRecords"]),
    tests(.cores, "MQTTTests", ["MQTT", "TestSupport"]),
    tests(.cores, "MembershipTests", ["Membership", "TestSupport"]),
    tests(.simulator, "MemoryPortsTests", ["MemoryPorts"]),
    tests(.cores, "MetricsTests", ["Metrics"]),
    tests(.services, "MeteringTests", ["Metering", "RouterTestSupport"]),
    tests(.node, "OffsiteTests", ["MemoryNode", "Offsite", "TestSupport"]),
    tests(.cores, "PeerProtocolTests", ["Compression", "PeerProtocol"]),
    tests(
        .drivers,
        "PeerTests",
        [
            "AccountMigration", "Archiving", "BusFeeds", "Compression", "Explain", "HTTPTargets", "Partners",
            "Simulation",
            "TestSupport",
        ]
    ),
    tests(.drivers, "QueueTests", ["MemoryPorts", "QueuesAPI"]),
    tests(.drivers, "ReplicationTests", ["Simulation", "TestSupport"]),
    tests("RepositoryTests", ["Monitoring", "TestSupport", "Yams"]),
    tests(.services, "RetainedBusesTests", ["Backups", "RouterTestSupport", "TestSupport"]),
    tests(.cores, "RetryControlTests", ["RetryControl"]),
    tests(.apis, "RolloutsTests", ["Enrollment", "MemoryNode", "TestSupport"]),
    tests(.drivers, "RouterTests", ["RouterTestSupport"]),
    tests(.cores, "SansIOTests", ["StorePorts"]),
    tests(.drivers, "SchedulerTests", ["MemoryPorts", "Scheduler", "TestSupport"]),
    tests(.cores, "SchedulesTests", ["Schedules", "TestSupport"]),
    tests(
        .services,
        "ServiceRegistryTests",
        ["ExampleService", "Offsite", "Simulation", "TestSupport"]
    ),
    tests(.cores, "SigV4Tests", ["SigV4"]),
    tests(.simulator, "SimulationTests", ["TestSupport", "TrustSimulation"]),
    tests(.client, "StackClientTests", ["StackClient", "TestSupport"]),
    tests(.client, "StackTemplatesTests", ["StackTemplates", "TestSupport"]),
    tests(.client, "StacksTests", ["MemoryNode", "StackClient", "TestSupport"]),
    tests(.services, "SubscribersTests", ["Backups", "RouterTestSupport", "Subscribers", "TestSupport"]),
    tests(.adapters, "TransportTests", ["TestSupport", "Transport", nio("NIOEmbedded")]),
    tests(.cores, "TypedInputTests", ["TypedInput"]),
    tests(.services, "WebhookSourcesTests", ["NodeSettings", "RouterTestSupport", "SourcesAPI", "TestSupport"]),
    tests(.cores, "WorkerProtocolTests", ["MemoryPorts", "WorkerProtocol"]),
    tests(.cores, "XMLReaderTests", ["SansIO", "XMLReader"]),
    tests(.adapters, "ZipFilesTests", ["SansIO", "ZipFiles"]),
]

let package = Package(
    name: "busbar",
    products: [
        .executable(name: "busbar", targets: ["busbar"]),
        .library(name: "EventPattern", targets: ["EventPattern"]),
    ],
    dependencies: [
        .package(url: "https://github.com/apple/swift-nio", .upToNextMinor(from: "2.101.0")),
        .package(url: "https://github.com/apple/swift-argument-parser", .upToNextMinor(from: "1.8.0")),
        .package(url: "https://github.com/apple/swift-collections", .upToNextMinor(from: "1.6.0")),
        .package(url: "https://github.com/apple/swift-log", .upToNextMinor(from: "1.16.0")),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", .upToNextMinor(from: "2.13.0")),
        .package(url: "https://github.com/jpsim/Yams", .upToNextMinor(from: "6.2.0")),
    ],
    targets: systemTargets + modules + testTargets,
    swiftLanguageModes: [.v6]
)

// SwiftPM recompiles a module only when a direct dependency has changed. Code that uses the types of an indirect one would keep their
// former layout and crash, so all dependencies become direct ones.
for (target, names) in package.targets.map({ ($0, reachable(from: [$0.name], in: package.targets)) }) {
    let indirect = names.subtracting(dependencyNames(of: target) + [target.name])
    target.dependencies += indirect.sorted().map { .byName(name: $0) }
}

// SwiftPM links all test targets into one program. `BUSBAR_TESTS=ATests,BTests` leaves only these and what they depend on.
if let selection = Context.environment["BUSBAR_TESTS"], !selection.isEmpty {
    let needed = reachable(from: selection.components(separatedBy: ","), in: package.targets)
    package.targets.removeAll { !needed.contains($0.name) }
    package.products.removeAll { !needed.contains($0.name) }
}

/// Whether another package depends on this one. SwiftPM then reads this file from its copy of the repository, where no folder is, and
/// later in a folder beside its copies.
let isDependency: Bool = {
    let folder = URL(fileURLWithPath: Context.packageDirectory)
    let isThere = { (file: URL) in FileManager.default.fileExists(atPath: file.path) }
    guard isThere(folder.appendingPathComponent("Package.swift")) else { return true }
    let place = folder.deletingLastPathComponent()
    return place.lastPathComponent == "checkouts"
        && isThere(place.appendingPathComponent("../repositories").standardized)
}()

// Other packages get the library only. They could not use targets with unsafe flags, would have to fetch packages that the library
// does not need, and must not have modules with the names of ours, such as Metrics.
if isDependency {
    let library: Set = ["CScan", "EventModel", "EventPattern", "SansIO"]
    package.products.removeAll { $0.name != "EventPattern" }
    package.dependencies = []
    package.targets.removeAll { !library.contains($0.name) }
    for target in package.targets {
        target.swiftSettings = ["ExistentialAny", "MemberImportVisibility"].map { .enableUpcomingFeature($0) }
    }
}
