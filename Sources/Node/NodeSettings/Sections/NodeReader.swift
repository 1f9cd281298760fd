import Accounting
import Archiving
import Logging
import Scheduler
import Yams

/// Reads the settings that are too small for a reader of their own. `root` is the whole file.
enum NodeReader {
    static func readData(_ root: ConfigurationReader, into node: inout NodeConfiguration) {
        if let data = root.ownPath("data") { node.dataDirectory = data } else { root.miss("data") }
    }

    static func readListeners(_ root: ConfigurationReader, into node: inout NodeConfiguration) {
        node.listeners = root.list("listeners").compactMap { ListenerReader.listener($0) }
        if node.listeners.isEmpty { root.miss("listeners", "needs at least one entry") }
    }

    static func readMemory(_ root: ConfigurationReader, into node: inout NodeConfiguration) {
        guard let megabytes = root.integer("memoryMegabytes", in: 128...100_000_000) else { return }
        node.memory = MemoryPlan(totalBytes: megabytes << 20)
    }

    static func readAdmin(_ root: ConfigurationReader, into node: inout NodeConfiguration) {
        if let admin = root.nested("admin") {
            node.adminAccess = AdminAccess(admin)
            node.admin = ListenerReader.listener(admin)
            if let host = node.admin?.host, !HostCheck.isLoopback(host), node.adminAccess.users == nil {
                let text: String =
                    "is missing, so whoever reaches \(host) could read all events: add a user such as "
                    + "{name: admin, role: operator, tokenFile: admin.token}, or use the host 127.0.0.1"
                admin.note(text, at: admin.value("host"), key: "users", unless: [admin.name("users")])
            }
        }
        if node.admin == nil { root.miss("admin", "is missing: where /livez, /readyz and /metrics are served") }
    }

    /// `node` must have its accounts.
    static func readIdentities(_ root: ConfigurationReader, into node: inout NodeConfiguration) {
        node.identities = root.nested("identities").flatMap { AccountReader.identities($0) }
        if node.accounts.isEmpty, node.identities == nil, !root.has("gateway") {
            root.miss("accounts", "needs at least one entry", unless: ["identities", "gateway"])
        }
    }

    static func readSchedules(_ root: ConfigurationReader, into node: inout NodeConfiguration) {
        let section: ConfigurationReader? = root.nested("schedules")
        node.schedules.missed = section?.choice("missed", ScheduleSettings.Missed.self) ?? ScheduleSettings().missed
        section?.finish()
    }

    static func readArchives(_ root: ConfigurationReader, into node: inout NodeConfiguration) {
        let section: ConfigurationReader? = root.nested("archives")
        let seconds: Int? = section?.integer("gatherSeconds", in: 0...600)
        node.archiveGatheringTime = seconds.map { Duration.seconds($0) } ?? ArchiveSettings().gatheringTime
        section?.finish()
    }

    static func readRegions(_ root: ConfigurationReader, into node: inout NodeConfiguration) {
        let regions: [String] = root.regions("regions")
        node.regions = regions.isEmpty ? NodeConfiguration.commonRegions : regions
    }

    static func readLog(_ root: ConfigurationReader, into node: inout NodeConfiguration) {
        guard let log = root.nested("log") else { return }
        node.logLevel = log.choice("level", Logger.Level.self) ?? .info
        node.logFormat = log.choice("format", NodeConfiguration.LogFormat.self) ?? .text
        log.finish()
    }

    static func readStopTimeout(_ root: ConfigurationReader, into node: inout NodeConfiguration) {
        if let seconds = root.integer("stopTimeoutSeconds", in: 0...3_600) { node.stopTimeout = .seconds(seconds) }
    }
}
