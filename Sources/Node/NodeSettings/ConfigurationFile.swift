import Accounting
import EmbeddedStore
import EventModel
import Foundation
import Logging
import SansIO
import Scheduler
import Transport
import Webhooks
import Yams

package enum ConfigurationFile {
    /// Every problem of a file.
    package struct Invalid: Error, CustomStringConvertible {
        package let file: String
        package let problems: [String]

        package init(file: String, problems: [String]) {
            self.file = file
            self.problems = problems
        }

        /// One line, because other messages quote it.
        package var description: String {
            "\(file) cannot be used: " + problems.map(TerminalText.escaped).joined(separator: "; ")
        }

        package var lines: [String] { ["\(file) cannot be used:"] + problems.map { "  - \($0)" } }
    }

    package static func load(_ file: String) throws -> NodeConfiguration {
        try open(file, ProcessInfo.processInfo.environment).configuration
    }

    /// As ``load(_:)``. The problems are those that do not keep the node from starting everywhere: it lacks an address of this
    /// machine, or cannot work with others. Variables may also be in the file from which systemd gives them to the node.
    package static func check(_ file: String) throws -> (configuration: NodeConfiguration, problems: [String]) {
        let reading = try open(file, TenantFiles.environment(ProcessInfo.processInfo.environment, beside: file))
        return (reading.configuration, AddressCheck.problems(of: reading) + reading.configuration.obstacles)
    }

    private static func open(_ file: String, _ environment: [String: String]) throws -> Reading {
        var reading = try sound(try text(file), file: file, environment: environment)
        try reading.configuration.addIdentities(environment: environment)
        return reading
    }

    package static func text(_ file: String) throws -> String {
        do {
            return try TextFile.read(file, limit: .configuration)
        } catch {
            throw Invalid(file: file, problems: ["it cannot be read: \(error)"])
        }
    }

    /// The YAML of a file, for a reader of all or some of its sections.
    package static func root(of text: String, file: String) throws(Invalid) -> Node {
        let node: Node?
        do { node = try YAMLText.compose(text) } catch { throw Invalid(file: file, problems: error.problems) }
        guard let node else { throw Invalid(file: file, problems: ["it is empty"]) }
        let tags: [String] = YAMLText.tagProblems(in: node)
        guard tags.isEmpty else { throw Invalid(file: file, problems: tags) }
        return node
    }

    static func parse(_ text: String, file: String, environment: [String: String]) throws -> NodeConfiguration {
        try sound(text, file: file, environment: environment).configuration
    }

    static func sound(_ text: String, file: String, environment: [String: String]) throws -> Reading {
        let reading = try read(text, file: file, environment: environment)
        guard reading.problems.isEmpty else {
            let causes: [String] = YAMLText.warnings(about: reading.root)
            throw Invalid(file: file, problems: causes + reading.problems.map(\.description))
        }
        return reading
    }

    /// What a file says, with its mistakes. Settings with a mistake have their defaults in the configuration.
    package struct Reading {
        package var configuration: NodeConfiguration
        package var problems: [FileRemark]
        var root: Node
        package var tree: FileNode
        /// Where the relative paths of the file start.
        var folder: FileFolder
        var paths: [NamedPath]
    }

    /// Reads a file even if it has mistakes.
    ///
    /// - Throws: ``Invalid`` when it is empty, is not YAML, or has a tag or a key twice.
    package static func read(_ text: String, file: String, environment: [String: String]) throws -> Reading {
        let written: Node = try root(of: text, file: file)
        let completed: (root: Node, warning: String)? = KnownGroup.completing(written, of: file)
        var reading: Reading = read(completed?.root ?? written, file: file, environment: environment)
        if let completed { reading.configuration.warnings.append(completed.warning) }
        return reading
    }

    static func read(_ node: Node, file: String, environment: [String: String]) -> Reading {
        let problems = ConfigurationReader.Problems(folder: FileFolder(of: file))
        let reader = ConfigurationReader(node, path: "", problems: problems)
        var configuration = NodeConfiguration()
        readNode(reader, environment, into: &configuration)
        configuration.cluster = ClusterReader.cluster(reader, configuration)
        CellReader.check(reader, configuration)
        EnrollmentReader.read(reader, into: &configuration)
        configuration.proxy = ProxyReader.read(reader.nested("proxy"), environment)
        readDelivery(reader, into: &configuration)
        KeptLetterReader.check(reader, configuration)
        GatewayReader.check(reader, configuration)
        if let store = reader.nested("store") { read(store, into: &configuration.store) }
        let data = reader.valueIfAny("data")?.string.flatMap { $0.isEmpty ? nil : problems.folder.path($0) }
        configuration.encryption = EncryptionReader(data: data, environment: environment).read(reader)
        configuration.allowsUnencryptedStore = EncryptionReader.isTurnedOff(in: reader)
        configuration.offsite = OffsiteReader(data: data, environment: environment, proxy: configuration.proxy)
            .read(reader, isSuspended: &configuration.suspendsOffsite)
        readLogs(reader, into: &configuration)
        if let seconds = reader.integer("stopTimeoutSeconds", in: 0...3_600) {
            configuration.stopTimeout = .seconds(seconds)
        }
        checkListeners(configuration, reader)
        for problem in configuration.http.validate() {
            reader.note(problem, at: reader.value("limits"), key: "limits")
        }
        reader.finish()
        configuration.store.directory = configuration.dataDirectory
        configuration.fileAccounts = configuration.accounts
        configuration.warnings = YAMLText.warnings(about: node) + problems.warnings
        configuration.declaredPolicies = problems.policies
        configuration.obstacles = problems.obstacles
        let tree = FileNode(node)
        configuration.settings = FileSettings(tree)
        configuration.fitIntoMemory()
        return Reading(
            configuration: configuration,
            problems: problems.remarks,
            root: node,
            tree: tree,
            folder: problems.folder,
            paths: problems.paths
        )
    }

    /// Reads the node with its listeners and accounts.
    private static func readNode(
        _ reader: ConfigurationReader,
        _ environment: [String: String],
        into configuration: inout NodeConfiguration
    ) {
        configuration.node = reader.string("node") ?? configuration.node
        CellReader.read(reader, into: &configuration)
        if let data = reader.ownPath("data") { configuration.dataDirectory = data } else { reader.miss("data") }
        configuration.secretsDirectory = RotatedSecrets.directory(in: reader, data: configuration.dataDirectory)
        configuration.listeners = reader.list("listeners").compactMap { ListenerReader.listener($0) }
        if configuration.listeners.isEmpty { reader.miss("listeners", "needs at least one entry") }
        configuration.ioThreads = reader.integer("ioThreads", in: NodeConfiguration.ioThreadRange)
        if let megabytes = reader.integer("memoryMegabytes", in: 128...100_000_000) {
            configuration.memory = MemoryPlan(totalBytes: megabytes << 20)
        }
        if let admin = reader.nested("admin") {
            configuration.adminAccess = AdminAccess(admin)
            configuration.admin = ListenerReader.listener(admin)
            if let host = configuration.admin?.host, !HostCheck.isLoopback(host), configuration.adminAccess.users == nil
            {
                let text: String =
                    "is missing, so whoever reaches \(host) could read all events: add a user such as "
                    + "{name: admin, role: operator, tokenFile: admin.token}, or use the host 127.0.0.1"
                admin.note(text, at: admin.value("host"), key: "users", unless: [admin.name("users")])
            }
        }
        if configuration.admin == nil {
            reader.miss("admin", "is missing: where /livez, /readyz and /metrics are served")
        }
        configuration.monitoring = reader.nested("monitoring").flatMap { ListenerReader.monitoring($0) }
        configuration.webhooks = WebhookSettings(reader.nested("webhooks"))
        GroupSettings.read(reader, into: &configuration)
        configuration.console = reader.nested("console").map { ConsoleSettings($0) }
        configuration.accounts = reader.list("accounts").compactMap { AccountReader.account($0, environment) }
        configuration.identities = reader.nested("identities").flatMap { AccountReader.identities($0) }
        configuration.endpoints = EndpointReader.read(reader, configuration.identities, environment)
        configuration.issuers = IssuerReader.read(reader, checksFiles: true)
        configuration.brokers = BrokerReader.read(reader, checksFiles: true)
        configuration.services = reader.list("services").compactMap { ServiceReader.service($0, environment) }
        if configuration.accounts.isEmpty, configuration.identities == nil, !reader.has("gateway") {
            reader.miss("accounts", "needs at least one entry", unless: ["identities", "gateway"])
        }
    }

    /// Reads top-level settings that the members of a cell share. A missing one gets its default.
    static func readDelivery(_ reader: ConfigurationReader, into configuration: inout NodeConfiguration) {
        let defaults = NodeConfiguration()
        configuration.quotas = defaults.quotas
        configuration.schedules = defaults.schedules
        configuration.catalogMegabytes = defaults.catalogMegabytes
        if let limits = reader.nested("limits") { read(limits, into: &configuration) }
        configuration.functions = reader.list("functions").compactMap { FunctionURLReader.function($0) }
        configuration.gateway = GatewayReader.read(reader.nested("gateway"), memory: configuration.memory)
        configuration.serviceEvents = reader.list("serviceEvents").compactMap { ServiceEventGrant($0) }
        configuration.networks = NetworkReader.read(reader)
        configuration.accountQuotas = QuotaReader.read(reader.nested("quotas"))
        if let schedules = reader.nested("schedules") { read(schedules, into: &configuration.schedules) }
        let archives = reader.nested("archives")
        configuration.archiveGatheringTime =
            archives?.integer("gatherSeconds", in: 0...600).map { .seconds($0) } ?? defaults.archiveGatheringTime
        archives?.finish()
        configuration.partners = PartnerReader.read(reader.list("partners"))
        let regions = reader.regions("regions")
        configuration.regions = regions.isEmpty ? defaults.regions : regions
        configuration.strictCompatibility = reader.bool("strictCompatibility") ?? false
        configuration.keptLetters = KeptLetterReader.read(reader.nested("keptLetters"))
        configuration.maximumHops = reader.integer("maximumHops", in: 1...64) ?? defaults.maximumHops
    }

    /// What the node tells of its work.
    private static func readLogs(_ reader: ConfigurationReader, into configuration: inout NodeConfiguration) {
        configuration.traces = TraceReader.read(reader.nested("traces"))
        configuration.audit = AuditReader.read(reader.nested("audit"))
        guard let log = reader.nested("log") else { return }
        configuration.logLevel = log.choice("level", Logger.Level.self) ?? .info
        configuration.logFormat = log.choice("format", NodeConfiguration.LogFormat.self) ?? .text
        log.finish()
    }

    private static func read(_ reader: ConfigurationReader, into configuration: inout NodeConfiguration) {
        func set(_ key: String, _ range: ClosedRange<Int>, _ place: WritableKeyPath<NodeConfiguration, Int>) {
            if let value = reader.integer(key, in: range) { configuration[keyPath: place] = value }
        }
        set("eventBusesPerAccount", 1...100_000, \.quotas.eventBusesPerAccount)
        set("rulesPerBus", 1...1_000_000, \.quotas.rulesPerBus)
        set("targetsPerRule", 1...100, \.quotas.targetsPerRule)
        set("entriesPerPutEvents", 1...1_000, \.quotas.entriesPerPutEvents)
        set("putEventsBytes", 1_024...(16 << 20), \.quotas.putEventsBytes)
        set("eventPatternCharacters", 256...65_536, \.quotas.eventPatternCharacters)
        set("busPolicyCharacters", 1_024...131_072, \.quotas.busPolicyCharacters)
        set("queuesPerAccount", 1...1_000_000, \.quotas.queuesPerAccount)
        configuration.catalogMegabytes = reader.integer("catalogMegabytes", in: 1...1_000_000)
        set("queueMessageBytes", 1_024...1_048_576, \.quotas.queueMessageBytes)
        set("schedulesPerAccount", 1...100_000_000, \.schedules.schedulesPerAccount)
        set("scheduleGroupsPerAccount", 1...100_000, \.schedules.groupsPerAccount)
        set("maximumConnections", 1...1_000_000, \.http.maximumConnections)
        set("maximumBodyBytes", 1_024...(64 << 20), \.http.maximumBodyBytes)
        set("maximumUploadBytes", 0...Upload.maximumBytes, \.http.maximumUploadBytes)
        set("maximumHeaderBytes", 1_024...(1 << 20), \.http.maximumHeaderBytes)
        set("maximumClientBufferedBytes", 1_024...(1 << 40), \.http.maximumClientBufferedBytes)
        set("maximumLoopBufferedBytes", 1_024...(1 << 40), \.http.maximumLoopBufferedBytes)
        if let http = reader.nested("http") { HTTPLimitsReader.read(http, into: &configuration.http) }
        reader.finish()
    }

    private static func read(_ reader: ConfigurationReader, into schedules: inout ScheduleSettings) {
        schedules.missed = reader.choice("missed", ScheduleSettings.Missed.self) ?? schedules.missed
        reader.finish()
    }

    private static func read(_ reader: ConfigurationReader, into store: inout EmbeddedStoreConfiguration) {
        if let value = reader.integer("journalSegmentMegabytes", in: 1...4_096) {
            store.journalSegmentBytes = value << 20
        }
        if let value = reader.integer("journalLimitMegabytes", in: 4...1_048_576) {
            store.journalLimitBytes = value << 20
        }
        if let value = reader.integer("minimumFreeMegabytes", in: 0...1_048_576) {
            store.minimumFreeBytes = UInt64(value) << 20
        }
        if let value = reader.integer("historyMegabytes", in: 0...1_048_576) { store.historyBytes = value << 20 }
        if let value = reader.integer("scrubMegabytesPerSecond", in: 1...4_096) {
            store.scrubBytesPerSecond = value << 20
        }
        if let value = reader.integer("scrubIntervalHours", in: 0...8_760) { store.scrubIntervalHours = value }
        reader.finish()
    }
}
