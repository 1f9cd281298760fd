// swift-tools-version: 6.2
import PackageDescription

// A package of its own, since the fuzzer brings its own `main` and every module has to be built for it. `deploy/test --fuzz` runs it.
// The folders in Sources are links to the modules, and to the checks, which the ordinary tests compile too.
let sanitizers: String = "-sanitize=fuzzer,address"

let fuzzing: [SwiftSetting] = [
    .unsafeFlags([sanitizers, "-parse-as-library"]),
    // A debug build that is optimized keeps its assertions.
    .unsafeFlags([
        "-O", "-assert-config", "Debug", "-whole-module-optimization", "-num-threads", "2", "-disable-batch-mode",
    ]),
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("MemberImportVisibility"),
]

let nio: [Target.Dependency] = ["NIOCore", "NIOPosix", "NIOHTTP1"].map { .product(name: $0, package: "swift-nio") }
let heap: Target.Dependency = .product(name: "HeapModule", package: "swift-collections")

func module(_ name: String, _ dependencies: [Target.Dependency]) -> Target {
    .target(name: name, dependencies: dependencies, swiftSettings: fuzzing)
}

let package = Package(
    name: "fuzz",
    dependencies: [
        .package(url: "https://github.com/apple/swift-nio", .upToNextMinor(from: "2.101.0")),
        .package(url: "https://github.com/apple/swift-collections", .upToNextMinor(from: "1.6.0")),
    ],
    targets: [
        .systemLibrary(name: "CMath"),
        .systemLibrary(name: "CNghttp2", pkgConfig: "libnghttp2"),
        .systemLibrary(name: "COpenSSL", pkgConfig: "openssl"),
        .systemLibrary(name: "CPCRE2", pkgConfig: "libpcre2-8"),
        .systemLibrary(name: "CZlib", pkgConfig: "zlib"),
        .systemLibrary(name: "CZstd", pkgConfig: "libzstd"),
        .target(name: "CScan", cSettings: [.unsafeFlags(["-fsanitize=address"])]),
        // Only its reader of CBOR, because the rest needs most of the drivers.
        module("AWSWire", ["EventModel"]),
        module("AccessPolicy", ["TypedInput"]),
        module("Advice", ["AccessPolicy", "TemplateTree"]),
        module("Certificates", ["COpenSSL", "SansIO"]),
        module("Compression", ["CZlib", "CZstd", "PeerProtocol"]),
        module("EventModel", ["CScan", "SansIO"]),
        module("EventPattern", ["EventModel"]),
        module("EventTransform", ["Expressions"]),
        module("Expressions", ["CMath", "COpenSSL", "CPCRE2", "EventModel"]),
        module("HTTP2", ["CNghttp2", "SansIO"]),
        module("InputFiles", ["TypedInput"]),
        module("MQTT", ["EventModel"]),
        module("Membership", ["EventModel", heap]),
        module("PeerProtocol", ["EventModel", "StorePorts", heap]),
        module("RetryControl", ["SansIO"]),
        module("SansIO", []),
        module("Schedules", ["EventModel"]),
        module("SigV4", ["EventModel"]),
        module("StackTemplates", ["SigV4", "TemplateTree"]),
        module("StorePorts", ["SansIO"]),
        module("TemplateTree", ["TypedInput"]),
        module("TLS", ["COpenSSL", "Certificates", "InputFiles"] + nio),
        module("Transport", ["HTTP2", "RetryControl", "TLS"] + nio),
        module("TypedInput", ["EventModel"]),
        module("Webhooks", ["EventTransform", "SigV4"]),
        module("ExpressionFuzzing", ["Expressions"]),
        module("MembershipFuzzing", ["Membership"]),
        module("ParserFuzzing", ["AWSWire", "Advice", "Compression", "EventPattern", "MQTT", "Webhooks"]),
        module("ScheduleFuzzing", ["Schedules"]),
        module("TemplateFuzzing", ["StackTemplates"]),
        module("TransportFuzzing", ["Transport", .product(name: "NIOEmbedded", package: "swift-nio")]),
        .executableTarget(
            name: "Fuzzer",
            dependencies: [
                "ExpressionFuzzing", "MembershipFuzzing", "ParserFuzzing", "ScheduleFuzzing", "TemplateFuzzing",
                "TransportFuzzing",
            ],
            swiftSettings: fuzzing,
            // Gold fails on the debug information of this many modules.
            linkerSettings: [.unsafeFlags([sanitizers, "-use-ld=lld"])]
        ),
    ],
    swiftLanguageModes: [.v6]
)
