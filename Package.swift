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

/// Tests run these modules for weeks of simulated time, so debug builds optimise them too, but keep their assertions.
let simulated: Set = [
    "AccessPolicy", "Accounting", "Checksums", "Cluster", "Consensus", "Delivery", "EventModel", "EventPattern",
    "EventTransform",
    "Membership",
    "MemoryPorts", "Metrics", "PeerProtocol", "Queues", "RetryControl", "Router", "SansIO", "Scheduler", "Schedules",
    "Simulation",
]
/// Whole modules at a time take a quarter less processor time than single files.
let optimised = [
    "-O", "-assert-config", "Debug", "-whole-module-optimization", "-num-threads", "2", "-disable-batch-mode",
]
/// `BUSBAR_UNOPTIMIZED=1` trades the speed of those tests for incremental builds.
let fast =
    Context.environment["BUSBAR_UNOPTIMIZED"] == "1"
    ? strict : strict + [.unsafeFlags(optimised, .when(configuration: .debug))]

/// Where `deploy/setup` installs RocksDB if the system has another version. Without this folder, the system's is used.
let rocksDB: String = Context.packageDirectory + "/.build-tools/rocksdb"

/// A library of the project; which may depend on which is held by a repository test.
func library(_ name: String, _ dependencies: [Target.Dependency]) -> Target {
    .target(name: name, dependencies: dependencies, swiftSettings: simulated.contains(name) ? fast : strict)
}

func tests(_ name: String, _ dependencies: [Target.Dependency]) -> Target {
    .testTarget(name: name, dependencies: dependencies, swiftSettings: strict)
}

let nio: [Target.Dependency] = [
    .product(name: "NIOCore", package: "swift-nio"),
    .product(name: "NIOPosix", package: "swift-nio"),
    .product(name: "NIOHTTP1", package: "swift-nio"),
]

let cores: [Target.Dependency] = [
    "AccessPolicy", "Accounting", "EventModel", "EventPattern", "EventTransform", "RetryControl", "SansIO", "Schedules",
]

let package = Package(
    name: "busbar",
    products: [
        .executable(name: "busbar", targets: ["busbar"]),
        .library(name: "EventPattern", targets: ["EventPattern"]),
    ],
    dependencies: [
        .package(url: "https://github.com/apple/swift-nio", from: "2.101.0"),
        .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.0"),
        .package(url: "https://github.com/apple/swift-log", from: "1.16.0"),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", from: "2.13.0"),
        .package(url: "https://github.com/jpsim/Yams", from: "6.2.0"),
    ],
    targets: [
        .systemLibrary(
            name: "CNghttp2",
            path: "Sources/CNghttp2",
            pkgConfig: "libnghttp2",
            providers: [.apt(["libnghttp2-dev"])]
        ),
        .systemLibrary(
            name: "COpenSSL",
            path: "Sources/COpenSSL",
            pkgConfig: "openssl",
            providers: [.apt(["libssl-dev"])]
        ),
        .systemLibrary(
            name: "CZlib",
            path: "Sources/CZlib",
            pkgConfig: "zlib",
            providers: [.apt(["zlib1g-dev"])]
        ),
        .systemLibrary(
            name: "CZstd",
            path: "Sources/CZstd",
            pkgConfig: "libzstd",
            providers: [.apt(["libzstd-dev"])]
        ),
        .systemLibrary(name: "CRocksDB", path: "Sources/CRocksDB", providers: [.apt(["librocksdb-dev"])]),
        .systemLibrary(name: "CRaft", path: "Sources/CRaft", providers: [.apt(["libraft-dev"])]),
        library("SansIO", []),
        library("Checksums", ["CChecksum"]),
        library("EventModel", ["SansIO", "CScan"]),
        .target(name: "CAllocator", linkerSettings: [.linkedLibrary("jemalloc")]),
        .target(name: "CScan"),
        .target(name: "CChecksum"),
        .target(
            name: "CStore",
            dependencies: ["CChecksum"],
            cxxSettings: [.unsafeFlags(["-isystem", "\(rocksDB)/include"])],
            linkerSettings: [.unsafeFlags(["-L\(rocksDB)/lib", "-Xlinker", "-rpath", "-Xlinker", "\(rocksDB)/lib"])]
        ),
        library("EventPattern", ["EventModel", "SansIO", "CScan"]),
        library("EventTransform", ["EventModel", "SansIO"]),
        library("Schedules", ["EventModel", "SansIO"]),
        library("AccessPolicy", ["EventModel", "SansIO"]),
        library("SigV4", ["EventModel", "SansIO"]),
        library("RetryControl", ["SansIO"]),
        library("Accounting", ["EventModel", "RetryControl", "SansIO"]),
        library("PeerProtocol", ["EventModel", "SansIO"]),
        library("Membership", ["EventModel", "SansIO"]),
        library("Cluster", ["EventModel", "Membership", "PeerProtocol", "RetryControl", "SansIO"]),
        library("Delivery", ["Accounting", "RetryControl", "EventTransform", "EventModel", "SansIO"]),
        library("Metrics", ["EventModel", "SansIO"]),
        library("Queues", ["Accounting", "EventModel", "Metrics", "SansIO"]),
        library("Scheduler", ["EventModel", "SansIO", "Schedules"]),
        library(
            "Router",
            cores + ["Cluster", "Delivery", "Membership", "Metrics", "PeerProtocol", "Queues", "Scheduler"]
        ),
        library("AWSAPI", cores + ["Delivery", "Metrics", "Queues", "Router", "Scheduler", "SigV4"]),
        library("HTTP2", ["SansIO", "CNghttp2"]),
        library("TLS", ["SansIO", "COpenSSL", nio[0], nio[1]]),
        library("Transport", nio + ["HTTP2", "RetryControl", "SansIO", "TLS"]),
        library("EmbeddedStore", ["Checksums", "SansIO", "EventModel", "CStore", "CRocksDB", "CZstd"]),
        library("Consensus", ["Checksums", "SansIO", "CRaft"]),
        library("Compression", ["SansIO", "CZlib"]),
        library("MemoryPorts", ["SansIO"]),
        library(
            "Simulation",
            [
                "Cluster", "Consensus", "Delivery", "EventModel", "Membership", "MemoryPorts", "PeerProtocol", "Queues",
                "RetryControl", "Router", "SansIO",
            ]
        ),
        .executableTarget(
            name: "busbar",
            dependencies: cores + nio + [
                "AWSAPI", "CAllocator", "COpenSSL", "Cluster", "Compression", "Consensus", "Delivery", "EmbeddedStore",
                "Membership", "Metrics", "PeerProtocol", "Queues", "Router", "Scheduler", "SigV4", "Simulation", "TLS",
                "Transport", "Yams",
                .product(name: "ArgumentParser", package: "swift-argument-parser"),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
                .product(name: "UnixSignals", package: "swift-service-lifecycle"),
            ],
            swiftSettings: strict
        ),
        tests("SansIOTests", ["SansIO"]),
        tests("EventModelTests", ["EventModel", "SansIO"]),
        tests("EventPatternTests", ["CScan", "EventPattern", "EventModel", "SansIO"]),
        tests("EventTransformTests", ["EventTransform", "EventModel", "SansIO"]),
        tests("SchedulesTests", ["Schedules", "EventModel", "SansIO"]),
        tests("AccessPolicyTests", ["AccessPolicy", "EventModel", "SansIO"]),
        tests("SigV4Tests", ["SigV4", "EventModel", "SansIO"]),
        tests("RetryControlTests", ["RetryControl", "SansIO"]),
        tests("AccountingTests", ["Accounting", "EventModel", "MemoryPorts", "SansIO"]),
        tests("PeerProtocolTests", ["Compression", "PeerProtocol", "EventModel", "SansIO"]),
        tests("CompressionTests", ["Compression", "SansIO"]),
        tests("MetricsTests", ["EventModel", "Metrics", "SansIO"]),
        tests("MembershipTests", ["Membership", "EventModel", "SansIO"]),
        tests("ConsensusTests", ["Checksums", "Consensus", "MemoryPorts", "SansIO", "Simulation"]),
        tests("ClusterTests", ["Cluster", "EventModel", "Membership", "SansIO", "Simulation"]),
        tests(
            "DeliveryTests",
            ["Accounting", "Delivery", "EventModel", "MemoryPorts", "RetryControl", "SansIO"]
        ),
        tests("MemoryPortsTests", ["MemoryPorts", "SansIO"]),
        tests("SchedulerTests", ["EventModel", "MemoryPorts", "SansIO", "Scheduler", "Schedules"]),
        tests(
            "RouterTests",
            cores + ["Delivery", "MemoryPorts", "Metrics", "PeerProtocol", "Queues", "Router", "Scheduler"]
        ),
        tests(
            "PeerTests",
            [
                "Accounting", "Cluster", "Compression", "Delivery", "EventModel", "Membership", "MemoryPorts",
                "PeerProtocol",
                "Queues", "RetryControl", "Router", "SansIO", "Scheduler", "Simulation",
            ]
        ),
        tests(
            "QueueTests",
            ["Accounting", "AWSAPI", "EventModel", "MemoryPorts", "Queues", "Router", "SansIO", "SigV4"]
        ),
        tests("AWSAPITests", cores + ["AWSAPI", "MemoryPorts", "Queues", "Router", "Scheduler", "SigV4"]),
        tests(
            "TransportTests",
            nio + [
                .product(name: "NIOEmbedded", package: "swift-nio"), "CNghttp2", "COpenSSL", "HTTP2", "RetryControl",
                "SansIO", "TLS", "Transport",
            ]
        ),
        tests("EmbeddedStoreTests", ["Checksums", "CRocksDB", "EmbeddedStore", "MemoryPorts", "SansIO"]),
        tests(
            "BusbarTests",
            [
                "Accounting", "AWSAPI", "busbar", "Checksums", "Cluster", "Consensus", "Delivery", "EmbeddedStore",
                "EventModel",
                "Membership",
                "MemoryPorts", "Metrics", "Queues",
                "Router", "SansIO", "Scheduler", "Schedules", "Transport",
                .product(name: "ArgumentParser", package: "swift-argument-parser"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOEmbedded", package: "swift-nio"),
                .product(name: "Logging", package: "swift-log"),
            ]
        ),
        tests("RepositoryTests", ["EventModel", "Metrics", "Yams"]),
        tests("SimulationTests", ["Cluster", "EventModel", "Membership", "SansIO", "Simulation"]),
        .testTarget(
            name: "EndToEndTests",
            dependencies: ["busbar"],
            exclude: ["Scripts"],
            swiftSettings: strict
        ),
    ],
    swiftLanguageModes: [.v6]
)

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
