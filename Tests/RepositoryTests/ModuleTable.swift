/// What a target may import besides the standard library.
struct ModuleRule {
    /// The folders of `Sources`, lowest first.
    enum Layer: String, CaseIterable {
        case system = "System"
        case cores = "Cores"
        case drivers = "Drivers"
        case services = "Services"
        case apis = "APIs"
        case simulator = "Simulator"
        case adapters = "Adapters"
        case node = "Node"
        case client = "Client"
        case executable = "busbar"

        var isDeterministic: Bool { [.cores, .drivers, .services, .apis, .simulator].contains(self) }

        /// The layers whose modules this one may import. C libraries are allowed by module instead.
        var imports: [Layer] {
            switch self {
            case .system: []
            case .cores: [.cores]
            // No service imports another one.
            case .drivers, .services: [.cores, .drivers]
            case .apis: [.cores, .drivers, .services, .apis]
            case .simulator: [.cores, .drivers, .services, .apis, .simulator]
            case .adapters: [.cores, .adapters]
            case .node: [.cores, .drivers, .services, .apis, .adapters, .node]
            case .client: [.cores, .adapters, .client]
            case .executable: Layer.node.imports + [.simulator, .client]
            }
        }
    }

    var layer: Layer
    var imports: Set<String>
    var isDeterministic: Bool
}

/// A module may import what its layer allows and its line in the manifest depends on, and the libraries listed here.
enum ModuleTable {
    private static let system: Set = ["Glibc", "Synchronization"]
    private static let networking = system.union(["NIOCore", "NIOPosix", "NIOHTTP1", "NIOConcurrencyHelpers"])
    private static let process = networking.union(["COpenSSL", "Dispatch", "Foundation", "Logging"])

    private static let libraries: [String: Set<String>] = [
        "Certificates": ["COpenSSL"],
        "Checksums": ["CChecksum"],
        "EventModel": ["CScan"],
        "EventPattern": ["CScan", "Synchronization"],
        "Expressions": ["CMath", "COpenSSL", "CPCRE2", "CScan"],
        "XMLReader": ["CExpat"],
        "Consensus": ["CRaft", "Synchronization"],
        "RuleCatalog": ["Synchronization"],
        "Backups": ["Synchronization"],
        "Replication": ["Synchronization"],
        "MemoryPorts": ["Synchronization"],
        "HTTP2": system.union(["CNghttp2"]),
        "InputFiles": ["Foundation", "Glibc"],
        "TLS": system.union(["COpenSSL", "NIOCore", "NIOPosix"]),
        "Transport": networking,
        "EmbeddedStore": system.union(["CStore", "CRocksDB", "CZstd"]),
        "Compression": ["CZlib", "CZstd"],
        "ZipFiles": ["CZip", "Glibc"],
        "NodeSettings": process.union(["Yams"]),
        "TextFiles": ["CYaml", "Foundation", "Glibc", "Yams"],
        "ClientSettings": ["COpenSSL", "Foundation"],
        "ClientCredentials": process,
        "RootKeys": process,
        "StackClient": process.union(["Yams"]),
        "FunctionHost": process.union(["CProcess"]),
        "NodeSupport": process,
        "NodeCluster": process,
        "Offsite": process,
        "Enrollment": process,
        "AdminAPI": process.union(["WebConsole"]),
        "NodeRuntime": process.union(["UnixSignals"]),
        "CellMember": process.union(["UnixSignals"]),
        "busbar": process.union(["ArgumentParser", "CProcess", "UnixSignals", "Yams"]),
    ]

    /// The modules of the client that use files, sockets and processes. Its other modules follow the rules of cores.
    private static let clientHosts: Set = ["FunctionHost", "StackClient"]

    static let layers: [String: ModuleRule.Layer] = Repository.sources.reduce(into: [:]) { layers, file in
        if let target = file.target { layers[target] = .init(rawValue: String(file.path.split(separator: "/")[1])) }
    }

    /// The names in each module's line of the manifest.
    private static let declared: [String: [String]] = ((try? Repository.modules(inManifest: "Package.swift")) ?? [])
        .reduce(into: [:]) { declared, line in
            let names = (line.hasPrefix("program") ? ["busbar"] : []) + line.matches(of: /"(\w+)"/).map { String($0.1) }
            declared[names[0]] = Array(names.dropFirst())
        }

    private static let rules = layers.reduce(into: [String: ModuleRule]()) { rules, module in
        guard declared[module.key] != nil else { return }
        let allowed = dependencies(of: module.key).filter { name in
            layers[name].map(module.value.imports.contains) ?? ["DequeModule", "HeapModule"].contains(name)
        }
        rules[module.key] = ModuleRule(
            layer: module.value,
            imports: allowed.union(libraries[module.key] ?? []),
            isDeterministic: module.value == .client ? !clientHosts.contains(module.key) : module.value.isDeterministic
        )
    }

    /// The direct and indirect dependencies in the manifest.
    static func dependencies(of module: String) -> Set<String> {
        var found: Set<String> = []
        var pending = declared[module] ?? []
        while let name = pending.popLast() {
            if found.insert(name).inserted { pending += declared[name] ?? [] }
        }
        return found
    }

    /// The rule of a module; nil when it is in no layer or not in the manifest.
    static func rule(of target: String) -> ModuleRule? { rules[target] }
}
